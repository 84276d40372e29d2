order: send_first
channels: [{channel: sms, account: main}]
data: {n: {required: true}}
