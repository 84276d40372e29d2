body: {order: "{{.id}}"}
