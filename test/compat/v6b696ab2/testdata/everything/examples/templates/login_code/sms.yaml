text: "{{.code}} is your code. It is good for five minutes."
