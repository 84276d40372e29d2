data: {apns: "{{.date}}"}
body: "{{.date}}"
