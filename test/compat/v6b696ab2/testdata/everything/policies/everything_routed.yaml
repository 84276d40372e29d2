order: send_first
route: first
channels:
  - {channel: webhook, account: out, template: everything, give_up_after: 1m}
  - {channel: email, account: oauth}
data:
  id: {required: true}
  note: {trusted_html: true, required: true}
expires_after: 24h
unknown: resend_keyed
quiet_hours: {from: "22:00", to: "07:00", zone: Europe/Paris, then: defer}
caps: [{name: routed, limit: 5, window: 1h}]
