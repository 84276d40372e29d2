subject: "{{.subject}}"
html: "{{.html}}"
text: |
  {{.text}}

  Unsubscribe: {{.unsubscribe_url}}
