# The configuration for the stored ledgers. Addresses come from the environment (see ledger_test.go). The credentials are
# test values.
listen: {http: "${FX_LISTEN}", grpc: "127.0.0.1:0"}
public_url: https://notify.example.com
ledger: "${FX_LEDGER}"
claims: "${FX_CLAIMS}"
log: {level: info, format: text}
tenants: {shop: {events: {}}}
channels:
  apns:
    shop: {key_file: AuthKey.p8, key_id: SIMKEY0001, team_id: SIMTEAM001, topic: com.example.shop, environment: sandbox, endpoint: "https://${FX_PUSH}", trust_endpoint: true,
           ca_file: ca.pem, allow_private: true}
  fcm:
    shop: {credentials_file: service-account.json, endpoint: "https://${FX_PUSH}", trust_endpoint: true, ca_file: ca.pem, allow_private: true}
  email:
    main: {smtp: "${FX_SMTP}", tls: none, from: no-reply@example.com, receipt_secrets: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"], allow_private: true}
    slow_claim: {smtp: "${FX_SMTP}", tls: none, from: no-reply@example.com, max_per_second: 0.3, allow_private: true}
    slow_send: {smtp: "${FX_SMTP}", tls: none, from: no-reply@example.com, max_per_second: 0.3, allow_private: true}
  sms:
    main: {from: "+15005550006", provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: not-a-secret, endpoint: "http://${FX_HTTP}", allow_private: true}
api_keys: # Each key is its tenant's name.
  - {name: shop, tenant: shop, scopes: [send, read, operate, events], sha256: 8d9001d32c6a703d95921a77115050f33dd823d3f1730bd35215dcbecad6dc20}
  - {name: blog, tenant: blog, scopes: [send, read, operate, events], sha256: def53e95f1fc7a2aa7dbc4685f282f1e3e4ea3b364b07622e58edb15d239b252}
  - {name: desk, tenant: desk, scopes: [send, read, operate, events], sha256: 49be417ad74080a0031b636b44cfc26fdd0065492d6cd3b033960c4414955cf7}
