title: Your login code
body: "{{.code}} is your code. It is good for five minutes."
sound: default
