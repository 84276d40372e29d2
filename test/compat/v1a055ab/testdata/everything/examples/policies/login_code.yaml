order: send_first
description: A code that somebody needs to log in.

channels:
  - channel: apns

data:
  # code: no log, page or list shows it, and the type has to expire.
  code: {filled: true, code: true}

expires_after: 5m

retry: {initial: 1s, factor: 2, max: 20s}

priority: high

caps:
  # Somebody is trying to log in as this person, or a client is looping.
  - {name: login-codes, per: [recipient], limit: 10, window: 10m}
