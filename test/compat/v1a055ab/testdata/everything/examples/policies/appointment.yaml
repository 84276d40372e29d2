order: send_first
description: Confirms an appointment, with its time and place.

channels:
  - channel: sms

unknown: lookup

data:
  at: {filled: true}       # as people read it: "Tue 12 May, 14:30"
  with: {filled: true}

expires_after: 6h

caps:
  - {name: appointments, per: [recipient], limit: 5, window: 24h}
