subject: Your login code
text: "{{.code}} is your login code."
