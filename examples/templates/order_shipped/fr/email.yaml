subject: Votre commande {{.order_id}} est en route
text: |
  Votre commande {{.order_id}} a quitté notre entrepôt avec {{.carrier}}.
  {{- if .tracking_url}}
  Suivez votre colis : {{.tracking_url}}
  {{- end}}
html: |
  <p>Votre commande <b>{{.order_id}}</b> a quitté notre entrepôt avec {{.carrier}}.</p>
  {{- if .tracking_url}}
  <p><a href="{{.tracking_url}}">Suivre votre colis</a></p>
  {{- end}}
