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
  - {name: support, tenant: shop, scopes: [support], sha256: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
  - {name: confined, tenant: shop, scopes: [operate], tenant_only: true, types: ["every*"], sha256: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
channels:
  apns:
    shop:
      {key_file: AuthKey.p8, key_id: SIMKEY0001, team_id: SIMTEAM001, topic: com.example.shop, topic_is_bundle_id: true, environment: sandbox,
       endpoint: "https://127.0.0.1:1", trust_endpoint: true, ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  fcm:
    shop:
      {credentials_file: service-account.json, project_id: simulated, from_environment: false,
       endpoint: "https://127.0.0.1:1", trust_endpoint: true, ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  webpush:
    site:
      {vapid_private_key: "IV-NDFb6Le0F7cdGkwtKFKs9DfT3xXXWrsS0wkVe_oQ", subject: "mailto:ops@example.com",
       endpoint: "http://127.0.0.1:1", trust_endpoint: true, ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
  email:
    main:
      {smtp: "smtp://127.0.0.1:1", provider: smtp, failover: {to: postmark, force: false}, tls: none, from: "Shop <no-reply@example.com>", receipt_secrets: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"],
       endpoint: "", ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
    oauth:
      {smtp: "smtp://shop@127.0.0.1:1", from: no-reply@example.com, allow_private: true, id_header: "X-Tags: delivery={id}", key_header: X-Idempotency-Key, key_window: 24h,
       oauth: {token_url: "https://127.0.0.1:1/token", client_id: shop, client_secret: not-a-secret, refresh_token: not-a-secret, scope: mail}}
    ses:
      {smtp: "smtp://127.0.0.1:1", from: no-reply@example.com, allow_private: true, receipt_provider: ses, receipt_topics: ["arn:aws:sns:eu-west-1:123456789012:events"]}
    token:
      {smtp: "smtp://shop@127.0.0.1:1", tls: implicit, ehlo_name: notify.example.com, from: no-reply@example.com, allow_private: true, oauth: {token_file: token.txt}}
    postmark: {provider: postmark, api_key: not-a-secret, from: no-reply@example.com, endpoint: "http://127.0.0.1:1", allow_private: true}
    mailgun: {provider: mailgun, api_key: not-a-secret, domain: example.com, region: eu, from: no-reply@example.com, endpoint: "http://127.0.0.1:1", allow_private: true}
    sendgrid: {provider: sendgrid, tenants: [shop, blog], api_key: not-a-secret, region: us, from: no-reply@example.com, endpoint: "http://127.0.0.1:1", allow_private: true}
    resend: {provider: resend, api_key: not-a-secret, from: no-reply@example.com, endpoint: "http://127.0.0.1:1", allow_private: true}
    ses_api:
      {provider: ses, region: eu-west-1, from: no-reply@example.com, endpoint: "http://127.0.0.1:1", allow_private: true,
       aws: {access_key_id: not-a-key, secret_access_key: not-a-secret, session_token: not-a-secret, from_environment: false}}
  sms:
    main:
      {provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: "not-a-secret", from: "+15005550006", failover: {to: vonage, force: false},
       endpoint: "http://127.0.0.1:1", trust_endpoint: true, ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
    api_key:
      {provider: twilio, account_sid: AC00000000000000000000000000000000, api_key_sid: SK00000000000000000000000000000000, api_key_secret: not-a-secret,
       from: "+15005550007", endpoint: "http://127.0.0.1:1", allow_private: true}
    vonage: {provider: vonage, vars: {key: shop, secret: not-a-secret}, from: "+15555550100", endpoint: "http://127.0.0.1:1", allow_private: true}
    telnyx: {provider: telnyx, vars: {key: not-a-secret, profile: shop}, from: "+15555550100", endpoint: "http://127.0.0.1:1", allow_private: true}
    json: {provider: http, definition_file: gateway_json.yaml, vars: {token: not-a-secret}, from: "+15555550100", endpoint: "http://127.0.0.1:1", allow_private: true}
    form: {provider: http, definition_file: gateway_form.yaml, vars: {user: shop, password: not-a-secret}, from: "+15555550100", endpoint: "http://127.0.0.1:1", allow_private: true}
  webhook:
    out:
      {secrets: {default: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"], "endpoints/*": ["whsec_YSByb290IHRoYXQgaXMgbm90IGEgc2VjcmV0"]},
       final_statuses: [404], key_window: 24h, lookup_url: "http://127.0.0.1:1/{id}",
       endpoint: "http://127.0.0.1:1", trust_endpoint: true, ca_file: ca.pem, allow_private: true, max_in_flight: 10, max_per_second: 100, retry_budget: 0.1, breaker: {after: 5, probe: 10s}}
    chat:
      {tenants: [shop], secrets: {default: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]}, endpoint: "http://127.0.0.1:1", allow_private: true,
       headers: {"https://hooks.example.com": {Authorization: Bearer not-a-secret}}, success_body: '{"ok": true}'}
