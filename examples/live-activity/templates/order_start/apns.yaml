# attributes and content-state must match your app's Swift types exactly, including numbers.
# Otherwise, Apple accepts the push and the phone drops it.
title: Order {{.id}}
body: We have your order.
live_activity:
  event: start
  attributes-type: OrderAttributes
  attributes: {id: "{{.id}}"}
  content-state: {status: placed, minutes: 30}
  input-push-token: true
