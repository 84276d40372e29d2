text: "Order {{.order_id}}: {{.carrier}} has your parcel.{{if .tracking_url}} {{.tracking_url}}{{end}}"
