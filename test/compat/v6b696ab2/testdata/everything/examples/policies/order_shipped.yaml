# Notifies a buyer by mobile push, Web Push, email and SMS that an order has shipped.
#
# send_first (at least once): the message is sent, then recorded. If the process
# crashes in between, the delivery is retried. A crash can cause a duplicate but
# cannot lose the message.
order: send_first
description: Tells a buyer that an order left the warehouse.

channels:
  - channel: apns
    # Pushes with the same collapse id replace each other, so the lock screen
    # shows one notification per order.
    collapse: "order-{{.order_id}}"
  - channel: fcm
    collapse: "order-{{.order_id}}"
  - channel: webpush
    collapse: "order-{{.order_id}}"
  - email
  - sms

data:
  # filled: rejects a request in which the variable is missing or empty, which
  # prevents messages such as "Your order  is on its way".
  # example: the value with which "notifier check" and "notifier render" render the
  # templates. It is never sent.
  order_id: {filled: true, example: "42"}
  carrier: {filled: true, example: DHL}
  tracking_url: {example: "https://shop.example/track/42"}   # optional

# Stop trying after a day. The expiry is also passed to the provider.
expires_after: 24h

caps:
  # Frequency cap: at most three messages per hour for each recipient, order and
  # channel. Deliveries over the limit are suppressed, not delayed.
  - name: per-order
    per: [recipient, order_id]
    limit: 3
    window: 1h
    then: suppress
