order: claim_first
channels: [email]
data: {n: {required: true, trusted_html: true}}
unsubscribe: true
