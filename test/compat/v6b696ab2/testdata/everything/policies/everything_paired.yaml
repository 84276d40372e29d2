order: send_first
route: first
channels:
  - {channel: apns, give_up_after: 1m}
  - {channel: fcm, same_hop: true}
  - {channel: webhook, account: chat}
data:
  id: {required: true}
expires_after: 2d
