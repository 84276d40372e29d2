text: "{{.code}} is your login code."
