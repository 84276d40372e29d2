subject: Your receipt for order {{.order_id}}
html_file: email.html
html_layout: layout.html
text_layout: layout.txt
text: |
  Thank you, {{.name}}!

  Order {{.order_id}} · {{plural (len .items) "one" "# product" "other" "# products"}}
  Paid on {{date .paid_at "long"}} at {{time .paid_at}}
  {{range .items}}
  {{number .quantity}} × {{.name}}: {{money .amount $.currency}}
  {{- end}}

  Total: {{money .total .currency}}
