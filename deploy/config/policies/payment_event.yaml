# Reports a payment's status to another system by webhook.
#
# send_first (at least once): the receiver must get every event. It can detect
# duplicates by the webhook-id header, which is the same in every attempt.
order: send_first
description: The state of a payment, for the merchant's own system.

channels:
  - webhook

data:
  payment_id: {filled: true, example: pay_77}
  status: {filled: true, example: captured}
  amount: {filled: true, example: 4200}   # in the smallest unit of the currency
  currency: {filled: true, example: EUR}

expires_after: 72h

# A receiver can be down for a day. Events are retried until they expire.
# Without max_attempts, the delay would keep doubling beyond max.
retry: {initial: 5s, factor: 3, max: 2h, max_attempts: 100}

caps:
  # This frequency cap contains upstream loops. Excess events wait until they fit or expire.
  - {name: payment-events, per: [recipient, payment_id], limit: 30, window: 24h, then: defer}
