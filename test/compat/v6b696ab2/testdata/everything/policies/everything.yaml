# Together, the files in this folder set every field.
description: uses every field
order: send_first
channels:
  - {channel: apns, account: shop, template: everything, collapse: "order-{{.id}}", send_timeout: 30s}
  - {channel: fcm, account: shop, template: everything, collapse: "order-{{.id}}", send_timeout: 30s}
  - {channel: webpush, account: site, template: everything, collapse: "order-{{.id}}", send_timeout: 30s}
  - {channel: email, account: main, template: everything, send_timeout: 12m}
  - {channel: sms, account: main, template: everything, send_timeout: 30s}
  - {channel: webhook, account: out, template: everything, collapse: "order-{{.id}}", send_timeout: 30s}
route: all
data:
  id: {required: true, filled: true, example: "42"}
  code: {required: true, secret: true, code: true}
  items: {}
  more: {delta: true}
expires_after: 24h
unknown: lookup
retry: {initial: 5s, factor: 4, max: 1h, max_attempts: 8, max_unknown: 3}
caps:
  - {name: everything, per: [recipient, id], on: [apns, fcm], limit: 5, window: 1h, then: defer}
priority: high
redis_down: proceed
unsubscribe: true
ignore_complaints: true
attachments: {max_bytes: 1024}
sequence: orders
resend: never
