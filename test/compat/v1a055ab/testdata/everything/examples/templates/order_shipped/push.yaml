title: Order {{.order_id}} is on its way
body: "{{.carrier}} has your parcel."
sound: default
data:
  order_id: "{{.order_id}}"
