subject: "{{.subject}}"
html: "{{if .html}}{{.html}}{{end}}"
text: "{{if .text}}{{.text}}{{end}}"
