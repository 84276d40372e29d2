order: send_first
description: The state of a payment, for the merchant's own system.

channels:
  - channel: webhook

data:
  payment_id: {filled: true}
  status: {filled: true}
  amount: {filled: true}     # in the smallest unit of the currency
  currency: {filled: true}

expires_after: 72h

retry: {initial: 5s, factor: 3, max: 2h, max_attempts: 40, max_unknown: 20}

caps:
  # A loop upstream is held here. Nothing is dropped before it expires.
  - {name: payment-events, per: [recipient, payment_id], limit: 30, window: 24h, then: defer}
