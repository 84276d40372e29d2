order: claim_first
channels: [{channel: sms, account: main, template: everything}]
data: {id: {required: true}, code: {required: true}, items: {}, more: {}}
ignore_unsubscribes: true
caps:
  - {name: capped-recipient, scope: recipient, per: [recipient], limit: 5, window: 1h}
  - {name: capped-address, scope: address, limit: 5, window: 1h}
  - {name: capped-country, scope: country, except: [US], limit: 5, window: 1h}
  - {name: capped-tenant, scope: tenant, limit: 5, window: 1h, then: pause}
