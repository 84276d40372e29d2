# Together with gateway_json.yaml, this file sets every field of a gateway definition.
url: https://api.acme.example/v1/messages
basic_auth: ["{vars.user}", "{vars.password}"]
form: {from: "{from_digits}", to: "{to_digits}", text: "{text}", type: "{encoding}", ref: "{delivery}", callback: "{receipt_url}", route: "{vars.route}"}
encodings: {gsm: text, unicode: unicode}
optional_vars: [route]
id: messages.0.id
code: messages.*.status
responses:
  - {status: 200, code: ["0"], outcome: sent}
  - {code: ["7"], outcome: destination}
  - {status: 401, outcome: account}
receipts: {status: state, delivered: [delivered], failed: [failed], code: error, invalid_address: ["3"], stop: ["4"], id: id, delivery: ref, max_url: 200}
sender_check: {url: "https://api.acme.example/v1/numbers/{from_digits}", field: active, optional: true}
