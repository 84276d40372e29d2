body: {order: "{{.id}}"}
locale: en
