# The configuration for the stored ledgers. Comments state what differed when they were written. Addresses come from the
# environment (see ledger_test.go). The credentials are test values.
listen: {http: "${FX_LISTEN}", grpc: "127.0.0.1:0"}
public_url: https://notify.example.com
ledger: "${FX_LEDGER}"
claims: "${FX_CLAIMS}"
log: {level: info, format: text}
tenants: {shop: {events: {}}}
channels:
  email:
    main: {smtp: "${FX_SMTP}", tls: none, from: no-reply@example.com, receipt_provider: postmark, receipt_secrets: [not-a-secret-at-all], allow_private: true}
    # It had no failover.
    sendgrid: {smtp: "${FX_SMTP}", tls: none, from: news@example.com, receipt_provider: sendgrid, receipt_secrets: ["${FX_SENDGRID_KEY}"], allow_private: true,
               failover: {to: main, force: true}}
    ses: {smtp: "${FX_SMTP}", tls: none, from: news@example.com, receipt_provider: ses, receipt_topics: ["arn:aws:sns:xx-fixture-1:000000000000:events"], allow_private: true,
          proxy: "http://${FX_SNS}", ca_file: sns.pem}
  sms:
    main: {from: "+15005550006", provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: not-a-secret, endpoint: "http://${FX_HTTP}", allow_private: true}
    twin: {from: "+15005550006", provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: not-a-secret, endpoint: "http://${FX_HTTP}", allow_private: true}
    # Its name was "former".
    renamed: {from: "+15005550007", provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: not-a-secret, endpoint: "http://${FX_HTTP}", allow_private: true}
    # Its number was +15005550008.
    moved: {from: "+15005550009", provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: not-a-secret, endpoint: "http://${FX_HTTP}", allow_private: true}
    primary: {from: "+15005550010", provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: not-a-secret, endpoint: "http://${FX_HTTP}", allow_private: true,
              failover: {to: standby}}
    standby: {from: "+15005550011", provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: not-a-secret, endpoint: "http://${FX_HTTP}", allow_private: true}
api_keys: # Each key is its tenant's name.
  - {name: shop, tenant: shop, scopes: [send, read, operate, events], sha256: 8d9001d32c6a703d95921a77115050f33dd823d3f1730bd35215dcbecad6dc20}
  - {name: blog, tenant: blog, scopes: [send, read, operate, events], sha256: def53e95f1fc7a2aa7dbc4685f282f1e3e4ea3b364b07622e58edb15d239b252}
  - {name: desk, tenant: desk, scopes: [send, read, operate, events], sha256: 49be417ad74080a0031b636b44cfc26fdd0065492d6cd3b033960c4414955cf7}
