# The configuration for the stored ledgers. Addresses come from the environment (see ledger_test.go). The credentials are
# test values.
listen: {http: "${FX_LISTEN}", grpc: "127.0.0.1:0"}
public_url: https://notify.example.com
ledger: "${FX_LEDGER}"
claims: "${FX_CLAIMS}"
log: {level: info, format: text}
tenants: {shop: {events: {}}, blog: {}}
channels:
  email:
    main: {smtp: "${FX_SMTP}", tls: none, from: no-reply@example.com, allow_private: true}
  webhook:
    out:
      endpoint: "http://${FX_HTTP}"
      allow_private: true
      secrets:
        default: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]
        "endpoints/*": ["whsec_YSByb290IHRoYXQgaXMgbm90IGEgc2VjcmV0"]
        endpoints/listed: ["whsec_YSBsaXN0ZWQga2V5LCBub3QgYSBzZWNyZXQh"]
api_keys: # Each key is its tenant's name.
  - {name: shop, tenant: shop, scopes: [send, read, operate, events, metrics], sha256: 8d9001d32c6a703d95921a77115050f33dd823d3f1730bd35215dcbecad6dc20}
  - {name: blog, tenant: blog, scopes: [send, read, operate], sha256: def53e95f1fc7a2aa7dbc4685f282f1e3e4ea3b364b07622e58edb15d239b252}
