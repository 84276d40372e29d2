# Emails a receipt in English or German. Its templates use a shared layout, and format
# amounts and dates for the request's locale and time zone.
#
# send_first (at least once): a duplicate receipt is better than a missing one.
order: send_first
description: Confirms a payment and lists the purchased items.

channels:
  - channel: email

data:
  name: {filled: true}
  order_id: {filled: true}
  paid_at: {filled: true}    # RFC 3339
  currency: {filled: true}   # ISO 4217
  items: {filled: true}      # each has name, quantity, price and amount
  total: {filled: true}

attachments: {max_bytes: 2097152}   # 2 MiB, for the PDF

expires_after: 72h
retry: {max_attempts: 16}   # outlast a long outage

caps:
  - {name: per-receipt, per: [recipient, order_id], limit: 3, window: 24h, then: suppress}
