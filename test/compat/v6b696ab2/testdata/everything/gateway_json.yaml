url: https://api.acme.example/v1/messages
headers: {Authorization: "Bearer {vars.token}"}
json:
  from: "{from}"
  to: ["{to}"]
  text: "{text}"
  callback: {url: "{receipt_url}"}
id: id
code: error.code
responses:
  - {status: 200, outcome: sent}
  - {status: 400, code: [invalid_number], outcome: invalid_address}
  - {status: 400, code: [opted_out], outcome: stop}
  - {status: 400, outcome: rejected}
  - {status: 401, outcome: account}
  - {status: 429, outcome: throttled}
receipts: {status: state, delivered: [delivered], failed: [failed, expired]}
check: https://api.acme.example/v1/balance
