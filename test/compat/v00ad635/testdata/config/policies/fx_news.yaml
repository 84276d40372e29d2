order: send_first
channels: [{channel: email, template: fx_html}]
data: {n: {required: true}}
unsubscribe: true
