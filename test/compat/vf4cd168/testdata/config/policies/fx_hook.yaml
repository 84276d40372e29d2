# Each webhook got one 500 response. Its retry is due 50 to 100 years later, so only an operator's request starts it.
order: send_first
channels: [{channel: webhook, template: fx_note}]
data: {n: {required: true}, discount: {}}
retry: {initial: 146000h, max: 146000h}
expires_after: 876000h
