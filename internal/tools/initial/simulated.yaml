# Every channel in this configuration delivers to "notifier simulate", so no
# message reaches a real recipient. Omitted settings use their defaults. Run
# "notifier init" without -simulated for a configuration with real providers.
# Clients need no API key while every account has a loopback address.

listen: {http: "127.0.0.1:8080", grpc: "127.0.0.1:8090"}
public_url: "http://127.0.0.1:8080"   # base URL for delivery receipts and unsubscribe links
ledger: sqlite:notifier.db
retention: {content: 168h, records: 2160h}   # 7 and 90 days after a notification finishes
log: {level: info, format: text}

# Provider accounts, by channel and name. The credentials were generated for this
# directory and work only with the simulator. endpoint (smtp for email) routes an
# account to the simulator, and ca_file makes it trust the simulator's certificate.
channels:
  apns:
    shop:
      key_file: "{{.APNsKeyFile}}"
      key_id: {{.APNsKeyID}}
      team_id: {{.APNsTeamID}}
      topic: {{.APNsTopic}}
      environment: sandbox
      endpoint: "https://{{.APNsAddr}}"
      ca_file: "{{.CAFile}}"
      allow_private: true        # the simulator listens on a loopback address
  fcm:
    shop:
      credentials_file: "{{.FCMCredentialsFile}}"   # its token_uri also points to the simulator
      endpoint: "https://{{.FCMAddr}}"
      ca_file: "{{.CAFile}}"
      allow_private: true
  expo:
    app:
      endpoint: "https://{{.FCMAddr}}"
      ca_file: "{{.CAFile}}"
      allow_private: true
  webpush:
    site:
      vapid_private_key: "{{.VAPIDPrivateKey}}"   # public key (applicationServerKey): {{.VAPIDPublicKey}}
      subject: "mailto:ops@example.com"
      endpoint: "http://{{.HTTPAddr}}"
      allow_private: true
  email:
    main:
      smtp: "smtp://{{.SMTPUser}}:{{.SMTPPassword}}@{{.SMTPAddr}}"
      tls: starttls
      from: "Shop <no-reply@example.com>"
      ca_file: "{{.CAFile}}"
      allow_private: true
  sms:
    main:
      provider: twilio
      account_sid: {{.TwilioAccountSID}}
      auth_token: "{{.TwilioAuthToken}}"
      from: "{{.TwilioFrom}}"
      endpoint: "http://{{.HTTPAddr}}"
      allow_private: true
  webhook:
    out:
      secrets:
        default: ["{{.WebhookSecret}}"]
        "endpoints/*": ["{{.WebhookRoot}}"]   # derives a secret for each name, such as endpoints/42.1
      # The simulator receives every webhook, whatever its URL. Remove endpoint
      # to deliver to the real URLs.
      endpoint: "http://{{.HTTPAddr}}"
      allow_private: true        # also allows URLs without TLS
