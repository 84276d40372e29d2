# The long dedupe_window allows a send_at in 2036.
order: claim_first
channels: [{channel: email, template: fx_sf}, {channel: sms, template: fx_sf}, {channel: webhook, account: out, template: fx_sf}]
data: {n: {required: true}, code: {secret: true}}
expires_after: 24h
dedupe_window: 180000h
