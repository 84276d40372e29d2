order: send_first
description: A code for logging in.
sign_in: true
channels: [sms, email]
data:
  code: {filled: true, code: true, type: string, example: "314159"}
expires_after: 5m
retry: {initial: 1s, factor: 2, max: 20s}
caps:
  - {name: login-codes, per: [recipient], limit: 10, window: 10m}
  - {name: login-address, scope: address, limit: 10, window: 1h}
