order: claim_first
channels: [email]
data:
  name: {filled: true, example: Ann}
attachments: {max_bytes: 1024}
