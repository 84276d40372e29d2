text: "Commande {{.order_id}} : votre colis est chez {{.carrier}}.{{if .tracking_url}} {{.tracking_url}}{{end}}"
