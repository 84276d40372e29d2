text: "{{.code}} is your login code. It expires in five minutes."
