order: claim_first
channels:
  - {channel: apns, collapse: "about {{.collapse}}"}
  - {channel: fcm, collapse: "about {{.collapse}}"}
  - {channel: webpush, collapse: "about {{.collapse}}"}
  - {channel: email, collapse: "about {{.collapse}}"}
  - {channel: sms, collapse: "about {{.collapse}}"}
  - {channel: webhook, collapse: "about {{.collapse}}"}
data: {collapse: {required: true}, title: {required: true}, subtitle: {required: true}, body: {required: true}, sound: {required: true}, image: {required: true}, link: {required: true}, datum: {required: true}, quoted: {required: true}, subject: {required: true}, text: {required: true}, page: {required: true}, sender: {required: true}, sms: {required: true}, hook: {required: true}}
