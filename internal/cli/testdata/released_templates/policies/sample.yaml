order: claim_first
channels: [{channel: apns}, {channel: fcm}, {channel: webpush}, {channel: email}, {channel: sms}, {channel: webhook}]
data:
  content: {required: true}
  date: {required: true}
  numbers: {required: true}
