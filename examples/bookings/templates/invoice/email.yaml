subject: Your invoice
text: |
  Thank you. Your invoice is attached.
  {{range .lines}}
  {{.description}}: {{money .amount "EUR"}}
  {{- end}}
