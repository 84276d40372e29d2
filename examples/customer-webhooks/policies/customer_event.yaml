order: send_first           # at-least-once
channels: [webhook]
data:
  payload: {required: true, example: {id: evt_1, type: invoice.paid}}
expires_after: 72h
retry: {max_attempts: 160}  # enough to retry until the event expires; without it, retries grow a day apart
caps:                       # paces a burst to one endpoint; without "then: defer", it would drop events
  - {name: per-endpoint, per: [recipient], limit: 20, window: 1s, then: defer}
