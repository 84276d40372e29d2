# TestOutbox sends this type.
order: send_first
channels: [{channel: email, template: fx_note}]
data: {n: {required: true}}
