# A curly quote or an emoji in a value cuts the capacity of an SMS segment by more
# than half. "notifier render" shows the number of segments.
text: "Order {{.order_id}}: {{.carrier}} has your parcel.{{if .tracking_url}} {{.tracking_url}}{{end}}"
