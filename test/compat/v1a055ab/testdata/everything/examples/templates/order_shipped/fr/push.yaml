title: La commande {{.order_id}} est en route
body: "Votre colis est chez {{.carrier}}."
sound: default
data:
  order_id: "{{.order_id}}"
