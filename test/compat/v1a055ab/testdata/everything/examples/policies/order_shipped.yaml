order: send_first
description: Tells a buyer that an order left the warehouse.

channels:
  - channel: apns
    # Two pushes about one order are one line on the lock screen: a repeat
    # replaces the first.
    collapse: "order-{{.order_id}}"
  - channel: fcm
    collapse: "order-{{.order_id}}"
  - channel: webpush
    collapse: "order-{{.order_id}}"
  - channel: email
  - channel: sms

data:
  # filled: a request that lacks it, or has it empty, is refused. Nobody is told
  # that "Your order  is on its way".
  order_id: {filled: true}
  carrier: {filled: true}
  tracking_url: {}          # optional: the templates do without it

expires_after: 24h

caps:
  # Whatever goes wrong upstream, a person hears of one order at most three
  # times an hour, on each channel. What is beyond that is not sent late.
  - name: per-order
    per: [recipient, order_id]
    limit: 3
    window: 1h
    then: suppress
