# A valid configuration whose key files are missing. A test replaces each quoted value with an unset variable.
listen: {http: "0.0.0.0:8080", grpc: "0.0.0.0:8081"}
tls: {cert_file: "tls.crt", key_file: "tls.key", client_ca_file: "ca.pem"}
public_url: "https://notify.example.com"
ledger: "postgres://notifier@db.example.com/notifier"
claims: "redis://cache.example.com:6379/0"
accepted_settings: ["fsync"]
region: "eu"
regions: {eu: {url: "https://eu.example.com"}, us: {url: "https://us.example.com"}}
retention: {content: "168h", records: "2160h"}
only: ["*@example.com"]
log: {level: "info", format: "text"}
tenants:
  shop: {home: "eu", events: {url: "https://example.com/events", secret: "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", proxy: "http://proxy.example.com:3128"}}
api_keys:
  - {name: "app", tenant: "shop", scopes: ["send"], types: ["order_*"], sha256: "2b33a9570d42f8af1c84dbe8b8c9bb50664f9b19ca8f7ee100548b9945a52f5d"}
channels:
  apns:
    shop: {key_file: "AuthKey.p8", key_id: "SIMKEY0001", team_id: "SIMTEAM001", topic: "com.example.shop", environment: "sandbox"}
  fcm:
    shop: {credentials_file: "service-account.json", project_id: "simulated", ca_file: "ca.pem"}
  webpush:
    site: {vapid_private_key: "file:vapid.key", subject: "mailto:ops@example.com"}
  email:
    main: {smtp: "smtp://shop:password@smtp.example.com:587", tls: "starttls", from: "no-reply@example.com", receipt_secrets: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]}
    oauth:
      {smtp: "smtp://shop@smtp.example.com:587", from: "no-reply@example.com", id_header: "X-Tags: delivery={id}", key_header: "X-Key", key_window: 24h,
       proxy: "http://proxy.example.com:3128", oauth: {token_url: "https://example.com/token", client_id: "shop", client_secret: "secret", refresh_token: "token"}}
    token: {smtp: "smtp://shop@smtp.example.com:587", from: "no-reply@example.com", oauth: {token_file: "token.txt"}}
    ses: {smtp: "smtp://smtp.example.com:587", from: "no-reply@example.com", receipt_provider: "ses", receipt_topics: ["arn:aws:sns:eu-west-1:123456789012:events"]}
    postmark: {smtp: "smtp://smtp.example.com:587", from: "no-reply@example.com", receipt_provider: "postmark", receipt_secrets: ["hooks:a-long-enough-password"]}
    ses-api: {provider: "ses", region: "eu-west-1", from: "no-reply@example.com", aws: {access_key_id: "AKIDEXAMPLE", secret_access_key: "secret", session_token: "token"}}
    sendgrid-api: {provider: "sendgrid", region: "eu", api_key: "key", from: "no-reply@example.com"}
    mailgun-api: {provider: "mailgun", domain: "example.com", api_key: "key", from: "no-reply@example.com", receipt_secrets: ["a-long-enough-signing-key"]}
    postmark-api: {provider: "postmark", api_key: "key", from: "no-reply@example.com"}
    resend-api: {provider: "resend", api_key: "key", from: "no-reply@example.com", receipt_secrets: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]}
  sms:
    main: {provider: "twilio", account_sid: "AC00000000000000000000000000000000", auth_token: "not-a-secret", from: "+15005550006", endpoint: "https://api.example.com"}
    vonage: {provider: "vonage", from: "Shop", vars: {key: "key", secret: "secret"}, failover: {to: "telnyx"}}
    telnyx: {provider: "telnyx", from: "+15005550006", vars: {key: "key"}}
  webhook:
    out: {secrets: {default: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]}, lookup_url: "https://example.com/{id}"}
    chat:
      secrets: {default: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]}
      headers: {'https://api.example.com': {Authorization: "Bearer token"}}
