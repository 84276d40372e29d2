# notifier configuration. Validate it with "notifier check".
# Any string can be ${ENVIRONMENT_VARIABLE} or file:PATH. Paths are relative to
# this file.

# Clients need an API key from api_keys.yaml. Omit grpc to disable gRPC.
listen: {http: "127.0.0.1:8080", grpc: "127.0.0.1:8090"}

# TLS for HTTP and gRPC. Add client_ca_file to require client certificates.
# tls: {cert_file: cert.pem, key_file: key.pem}

# This server's external URL, used for delivery receipts and unsubscribe links.
# public_url: https://notify.example.com

# The ledger is the database that records every delivery, so back it up. SQLite
# supports one process; use Postgres for multiple nodes.
ledger: sqlite:notifier.db

# Finished notifications lose their content after 7 days and are deleted after 90.
# A message cannot be redriven without its content.
retention: {content: 168h, records: 2160h}

# These settings are shown with their defaults.
# claims: memory
# policies: policies        # one file per message type
# templates: templates      # message content, by type and channel
# log: {level: info, format: json}

# Provider accounts, by channel and name. Optional settings include max_in_flight
# (concurrency limit), max_per_second (rate limit), endpoint and ca_file (to use a
# proxy or simulator), and allow_private (to connect to private addresses).
channels:
  email:
    main:
      # A local SMTP relay. For a remote server, use
      # smtp://user:${SMTP_PASSWORD}@host:587 with tls: starttls.
      smtp: "smtp://127.0.0.1:25"
      tls: none
      from: "Shop <no-reply@example.com>"
  webhook:
    out:
      # Receivers verify signatures with this secret (Standard Webhooks). To rotate
      # it, list the old and new secrets; each request is signed with both.
      secrets: {default: ["file:webhook.secret"]}
  # apns:
  #   shop: {key_file: AuthKey.p8, key_id: ABCDE12345, team_id: ABCDE12345, topic: com.example.app, environment: production}
  # expo:
  #   app: {access_token: "${EXPO_ACCESS_TOKEN}"}   # without enhanced push security: app: {}
  # fcm:
  #   shop: {credentials_file: service-account.json}   # a service account's key file
  # sms:
  #   main: {provider: twilio, account_sid: AC…, auth_token: "${TWILIO_AUTH_TOKEN}", from: "+15555550100"}
  # webpush:
  #   site: {vapid_private_key: "file:vapid.key", subject: "mailto:ops@example.com"}
