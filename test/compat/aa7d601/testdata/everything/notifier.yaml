# Every field that the release knew, with a value that it took. Those that it
# refused unless they were empty are empty.
listen: {http: "127.0.0.1:0", grpc: "", admin: ""}
tls: {cert_file: "", key_file: "", client_ca_file: ""}
public_url: https://notify.example.com
ledger: "${LEDGER}"
claims: "${CLAIMS}"
policies: policies
templates: templates
retention: {content: "", records: 2160h}
seal_keys: []
only: []
tenants: []
log: {level: info, format: text}
api_keys:
  # The key is "compat".
  - {name: everything, tenant: shop, scopes: [send, read, operate], types: ["every*"], sha256: 2b33a9570d42f8af1c84dbe8b8c9bb50664f9b19ca8f7ee100548b9945a52f5d}
channels:
  apns:
    shop:
      {key_file: AuthKey.p8, key_id: SIMKEY0001, team_id: SIMTEAM001, topic: com.example.shop, environment: sandbox,
       endpoint: "https://127.0.0.1:1", ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  fcm:
    shop:
      {credentials_file: service-account.json, project_id: simulated,
       endpoint: "https://127.0.0.1:1", ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  webpush:
    site:
      {vapid_private_key: "IV-NDFb6Le0F7cdGkwtKFKs9DfT3xXXWrsS0wkVe_oQ", subject: "mailto:ops@example.com",
       endpoint: "http://127.0.0.1:1", ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  email:
    main:
      {smtp: "smtp://127.0.0.1:1", tls: none, from: "Shop <no-reply@example.com>", receipt_secrets: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"],
       endpoint: "", ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  sms:
    main:
      {provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: "not-a-secret", from: "+15005550006",
       endpoint: "http://127.0.0.1:1", ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  webhook:
    out:
      {secrets: {default: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]}, lookup_url: "http://127.0.0.1:1/{id}",
       endpoint: "http://127.0.0.1:1", ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
