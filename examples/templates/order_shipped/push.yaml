# Used for every push channel. Each field is a Go template over the request's data.
# Every variable must be declared in the policy.
title: Order {{.order_id}} is on its way
body: "{{.carrier}} has your parcel."
sound: default
# Custom data, sent next to "aps" in the payload, for example for deep links.
data:
  order_id: "{{.order_id}}"
