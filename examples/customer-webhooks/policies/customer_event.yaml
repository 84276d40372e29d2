order: send_first           # at-least-once
channels: [webhook]
data:
  payload: {required: true, example: {id: evt_1, type: invoice.paid}}
expires_after: 72h          # an event is retried for this long
caps:                       # paces a burst to one endpoint; without "then: defer", it would drop events
  - {name: per-endpoint, per: [recipient], limit: 20, window: 1s, then: defer}
