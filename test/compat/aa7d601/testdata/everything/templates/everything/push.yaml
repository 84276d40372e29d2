title: Order {{.id}}
subtitle: on its way
body: "It comes today. {{.code}}"
sound: default
badge: 1
image: https://example.com/{{.id}}.png
url: https://example.com/{{.id}}
data: {order: "{{.id}}"}
