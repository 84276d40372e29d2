# "notifier dev" replaces these accounts, and reads none of their secrets. "notifier serve" also needs an API key.
ledger: sqlite:notifier.db
channels:
  email:
    main:
      smtp: "smtp://bookings:${SMTP_PASSWORD}@smtp.example.com:587"
      from: "Bookings <no-reply@example.com>"
  sms:
    main:
      provider: twilio
      account_sid: "${TWILIO_ACCOUNT_SID}"
      auth_token: "${TWILIO_AUTH_TOKEN}"
      from: "+15005550006"
