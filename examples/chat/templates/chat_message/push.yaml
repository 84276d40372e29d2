title: "{{truncate 50 .sender}}"
body: "{{truncate 200 .text}}"
badge: "{{.unread}}"
sound: default
data: {conversation: "{{.conversation}}"}
webpush: {renotify: true}   # otherwise a browser replaces a push silently
