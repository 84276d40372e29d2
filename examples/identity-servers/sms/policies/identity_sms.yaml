description: An SMS that an identity server rendered, usually with a login code.
order: send_first
channels: [sms]
data:
  text: {filled: true, code: true, example: Your code is 314159.}
expires_after: 5m
dedupe_window: 15m          # the key is a hash of the content, so an identical message counts as a replay
retry: {initial: 1s, factor: 2, max: 20s}
sign_in: true               # high priority; quiet hours, unsubscribes and complaints do not block it
caps:                       # list the countries where most of your users live under except
  - {name: identity-codes, per: [recipient], limit: 10, window: 10m}
  - {name: identity-numbers, scope: address, on: [sms], limit: 10, window: 1h}
  - {name: identity-abroad, scope: country, except: [US, CA], limit: 20, window: 1h}
