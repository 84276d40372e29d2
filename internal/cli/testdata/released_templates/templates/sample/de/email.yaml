subject: "{{.date}}"
html: '{{"email.html"}}'
