# The configuration that produced the stored ledgers, plus a gRPC listener. Addresses come
# from the environment (see ledger_test.go). The credentials are test values.
listen: {http: "${FX_LISTEN}", grpc: "127.0.0.1:0"}
public_url: "http://${FX_LISTEN}"
ledger: "${FX_LEDGER}"
claims: "${FX_CLAIMS}"
policies: policies
templates: templates
log: {level: info, format: text}
channels:
  apns: {shop: {key_file: AuthKey.p8, key_id: SIMKEY0001, team_id: SIMTEAM001, topic: com.example.shop, environment: sandbox, endpoint: "https://${FX_APNS}", ca_file: ca.pem, allow_private: true, breaker: {after: 1000, probe: 10s}}}
  fcm: {shop: {credentials_file: service-account.json, endpoint: "https://${FX_FCM}", ca_file: ca.pem, allow_private: true, breaker: {after: 1000, probe: 10s}}}
  webpush: {site: {vapid_private_key: "IV-NDFb6Le0F7cdGkwtKFKs9DfT3xXXWrsS0wkVe_oQ", subject: "mailto:ops@example.com", endpoint: "http://${FX_HTTP}", allow_private: true, breaker: {after: 1000, probe: 10s}}}
  email: {main: {smtp: "${FX_SMTP}", tls: "${FX_SMTP_TLS}", from: "Shop <no-reply@example.com>", ca_file: ca.pem, allow_private: true, breaker: {after: 1000, probe: 10s}}}
  sms: {main: {provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: "not-a-secret", from: "+15005550006", endpoint: "http://${FX_HTTP}", allow_private: true, breaker: {after: 1000, probe: 10s}}}
  webhook: {out: {secrets: {default: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]}, endpoint: "http://${FX_HTTP}", allow_private: true, breaker: {after: 1000, probe: 10s}}, nowhere: {secrets: {default: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]}, endpoint: "http://127.0.0.1:1", allow_private: true, breaker: {after: 1000, probe: 10s}}}
