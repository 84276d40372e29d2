# The configuration for the Dockerfile in this directory. Secrets come from environment variables,
# so that they stay out of the image. Remove the accounts that you do not use.
listen: {http: ":${PORT}"}
ledger: ${DATABASE_URL}
claims: ${REDIS_URL}
# "notifier keys new" prints an API key and its hash.
api_keys: [{name: app, tenant: default, scopes: [send, read], sha256: "${API_KEY_SHA256}"}]
channels:
  email:
    main: {provider: postmark, api_key: "${POSTMARK_TOKEN}", from: you@example.com}
  apns:
    shop: {key: "${APNS_KEY}", key_id: ABCDE12345, team_id: FGHIJ67890, topic: com.example.app, environment: production}
  fcm:
    shop: {credentials: "${FCM_CREDENTIALS}"}
