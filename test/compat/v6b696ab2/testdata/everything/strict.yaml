# The example policies of the release, with TLS, proxies and an admin listener. It must pass "check -strict".
listen: {http: "127.0.0.1:0", grpc: "127.0.0.1:0", admin: "127.0.0.1:0"}
tls: {cert_file: server.pem, key_file: server-key.pem, client_ca_file: ca.pem}
public_url: https://notify.example.com
ledger: "${LEDGER}"
claims: "${CLAIMS}"
policies: examples/policies
templates: examples/templates
retention: {content: 168h, records: 2160h}
tenants: {shop: {max_per_second: 1000, events: {url: "https://example.com/events", secret: "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", allow_private: false, proxy: "http://proxy.example.com:3128"}}}
accepted_settings: [appendonly, fsync]
log: {level: info, format: json}
api_keys:
  # The key is "compat".
  - {name: everything, tenant: shop, scopes: [send, read, operate], types: ["*"], sha256: 2b33a9570d42f8af1c84dbe8b8c9bb50664f9b19ca8f7ee100548b9945a52f5d}
channels:
  apns:
    shop:
      {key: "${APNS_KEY}", key_id: SIMKEY0001, team_id: SIMTEAM001, topic: com.example.shop, environment: sandbox,
       proxy: "http://proxy.example.com:3128", ca_file: ca.pem, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  fcm:
    shop:
      {credentials: "${FCM_CREDENTIALS}", project_id: simulated,
       proxy: "http://proxy.example.com:3128", ca_file: ca.pem, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  webpush:
    site:
      {vapid_private_key: "IV-NDFb6Le0F7cdGkwtKFKs9DfT3xXXWrsS0wkVe_oQ", subject: "mailto:ops@example.com",
       proxy: "http://proxy.example.com:3128", ca_file: ca.pem, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  email:
    main:
      {smtp: "smtp://127.0.0.1:1", tls: none, from: "Shop <no-reply@example.com>", receipt_secrets: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"],
       endpoint: "", ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  sms:
    main:
      {provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: "not-a-secret", from: "+15005550006",
       proxy: "http://proxy.example.com:3128", ca_file: ca.pem, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  webhook:
    out:
      {secrets: {default: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]}, final_statuses: [404], lookup_url: "https://example.com/{id}",
       proxy: "http://proxy.example.com:3128", ca_file: ca.pem, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
