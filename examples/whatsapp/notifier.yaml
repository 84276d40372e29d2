listen: {http: "127.0.0.1:8080"}
public_url: https://notify.example.com   # Twilio posts receipts here
channels:
  sms:
    main:
      provider: twilio
      account_sid: "${TWILIO_ACCOUNT_SID}"
      auth_token: "${TWILIO_AUTH_TOKEN}"
      from: "+15555550100"
    whatsapp:
      provider: http
      definition_file: twilio-whatsapp.yaml
      from: "+15555550101"               # your WhatsApp sender
      vars:
        account_sid: "${TWILIO_ACCOUNT_SID}"
        auth_token: "${TWILIO_AUTH_TOKEN}"
        content_sid: "${TWILIO_CONTENT_SID}"
