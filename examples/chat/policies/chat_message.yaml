order: send_first   # a duplicate replaces the original on the device
expires_after: 24h  # also how long the provider keeps a push for an offline device
channels:
  - {channel: apns, collapse: "chat-{{.conversation}}"}
  - {channel: fcm, collapse: "chat-{{.conversation}}"}
  - {channel: webpush, collapse: "chat-{{.conversation}}"}
data:
  conversation: {filled: true, example: c_7}
  sender: {filled: true, example: Ann}
  text: {required: true, example: Hello}
  unread: {filled: true, example: 3}
caps:   # defer, because suppress would drop the newest message
  - {name: chat, per: [recipient, conversation], limit: 20, window: 1m, then: defer}
