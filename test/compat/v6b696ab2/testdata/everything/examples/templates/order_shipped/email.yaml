subject: Your order {{.order_id}} is on its way
# tracking_url is optional, so the template must test it before printing it.
text: |
  Your order {{.order_id}} left our warehouse with {{.carrier}}.
  {{- if .tracking_url}}
  Follow it here: {{.tracking_url}}
  {{- end}}
# Values in html are escaped according to their context. Other fields are not escaped.
html: |
  <p>Your order <b>{{.order_id}}</b> left our warehouse with {{.carrier}}.</p>
  {{- if .tracking_url}}
  <p><a href="{{.tracking_url}}">Follow your parcel</a></p>
  {{- end}}
