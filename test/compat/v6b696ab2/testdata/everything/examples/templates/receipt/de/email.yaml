subject: Ihr Beleg zur Bestellung {{.order_id}}
html_file: email.html
html_layout: layout.html
text_layout: layout.txt
text: |
  Vielen Dank, {{.name}}!

  Bestellung {{.order_id}} · {{plural (len .items) "one" "# Produkt" "other" "# Produkte"}}
  Bezahlt am {{date .paid_at "long"}} um {{time .paid_at}}
  {{range .items}}
  {{number .quantity}} × {{.name}}: {{money .amount $.currency}}
  {{- end}}

  Gesamt: {{money .total .currency}}
