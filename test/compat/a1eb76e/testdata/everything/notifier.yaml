# Together with strict.yaml, this file sets every field of the release.
listen: {http: "127.0.0.1:0", grpc: "127.0.0.1:0", admin: ""}
tls: {cert_file: "", key_file: "", client_ca_file: ""}
public_url: https://notify.example.com
ledger: "${LEDGER}"
claims: "${CLAIMS}"
policies: policies
templates: templates
watch: true
region: eu
regions: {eu: {url: "https://eu.example.com"}, us: {url: "https://us.example.com"}}
retention: {content: 168h, records: 2160h}
only: ["*@example.com", "+1555*", "https://*.example.com", apns, fcm, webpush]
tenants: {shop: {max_per_second: 1000, home: eu, events: {}}}
accepted_settings: [appendonly, fsync]
log: {level: info, format: text}
api_keys:
  # The key is "compat".
  - {name: everything, tenant: shop, scopes: [send, read, operate, events, metrics], repeats_within: 24h, sha256: 2b33a9570d42f8af1c84dbe8b8c9bb50664f9b19ca8f7ee100548b9945a52f5d}
  - {name: confined, tenant: shop, scopes: [operate], tenant_only: true, types: ["every*"], sha256: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
channels:
  apns:
    shop:
      {key_file: AuthKey.p8, key_id: SIMKEY0001, team_id: SIMTEAM001, topic: com.example.shop, environment: sandbox,
       endpoint: "https://127.0.0.1:1", trust_endpoint: true, ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  fcm:
    shop:
      {credentials_file: service-account.json, project_id: simulated,
       endpoint: "https://127.0.0.1:1", trust_endpoint: true, ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  webpush:
    site:
      {vapid_private_key: "IV-NDFb6Le0F7cdGkwtKFKs9DfT3xXXWrsS0wkVe_oQ", subject: "mailto:ops@example.com",
       endpoint: "http://127.0.0.1:1", trust_endpoint: true, ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  email:
    main:
      {smtp: "smtp://127.0.0.1:1", tls: none, from: "Shop <no-reply@example.com>", receipt_secrets: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"],
       endpoint: "", ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
    oauth:
      {smtp: "smtp://shop@127.0.0.1:1", from: no-reply@example.com, allow_private: true, id_header: "X-Tags: delivery={id}", key_header: X-Idempotency-Key, key_window: 24h,
       oauth: {token_url: "https://127.0.0.1:1/token", client_id: shop, client_secret: not-a-secret, refresh_token: not-a-secret, scope: mail}}
    ses:
      {smtp: "smtp://127.0.0.1:1", from: no-reply@example.com, allow_private: true, receipt_provider: ses, receipt_topics: ["arn:aws:sns:eu-west-1:123456789012:events"]}
    token:
      {smtp: "smtp://shop@127.0.0.1:1", tls: implicit, from: no-reply@example.com, allow_private: true, oauth: {token_file: token.txt}}
  sms:
    main:
      {provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: "not-a-secret", from: "+15005550006",
       endpoint: "http://127.0.0.1:1", trust_endpoint: true, ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  webhook:
    out:
      {secrets: {default: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]}, final_statuses: [404], key_window: 24h, lookup_url: "http://127.0.0.1:1/{id}",
       endpoint: "http://127.0.0.1:1", trust_endpoint: true, ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
