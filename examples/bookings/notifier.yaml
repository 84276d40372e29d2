# The production settings. "notifier dev" replaces the accounts, and reads none of their secrets.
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
