# Used for the locale fr, and for fr-CA, fr-FR and so on unless they have their own
# template. Locales without a translation fall back to the parent directory.
title: La commande {{.order_id}} est en route
body: "Votre colis est chez {{.carrier}}."
sound: default
data:
  order_id: "{{.order_id}}"
