# The configuration that produced the stored ledgers, without its unused accounts and plus a gRPC
# listener. Addresses come from the environment (see ledger_test.go). The credentials are test values.
listen: {http: "${FX_LISTEN}", grpc: "127.0.0.1:0"}
public_url: "http://${FX_LISTEN}"
ledger: "${FX_LEDGER}"
claims: "${FX_CLAIMS}"
log: {level: info, format: text}
region: "${FX_REGION}"
regions: {eu: {url: "https://eu.example.com"}, us: {url: "https://us.example.com"}}
tenants: {default: {events: {url: "http://${FX_HTTP}/events", secret: "whsec_bm90LWEtc2VjcmV0LWF0LWFsbG5vdC1hLXNlY3JldC1hdC1hbGw=", allow_private: true}}}
channels:
  email: {main: {smtp: "${FX_SMTP}", tls: "${FX_SMTP_TLS}", from: "Shop <no-reply@example.com>", receipt_provider: postmark, receipt_secrets: [not-a-secret-at-all], ca_file: ca.pem, allow_private: true, breaker: {after: 1000, probe: 10s}}}
  sms: {main: {provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: "not-a-secret", from: "+15005550006", endpoint: "http://${FX_HTTP}", allow_private: true, breaker: {after: 1000, probe: 10s}}}
  webhook: {out: {secrets: {default: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]}, endpoint: "http://${FX_HTTP}", allow_private: true, breaker: {after: 1000, probe: 10s}}}
