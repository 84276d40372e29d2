order: send_first
channels: [{channel: sms, account: main, template: fx_block}]
data: {n: {required: true, code: true}}
expires_after: 438000h
