# Sends a login code by WhatsApp, with SMS as the fallback. It is tested against a mock, not against Twilio.
#
# 1. In Twilio, register a WhatsApp sender, and get an authentication template approved.
# 2. Copy this folder. Below, set both from numbers and public_url. Twilio must reach that URL: without
#    receipts, a user who has no WhatsApp gets no code.
# 3. In policies/login_code.yaml, replace US, CA with your users' countries.
# 4. Export TWILIO_ACCOUNT_SID, TWILIO_AUTH_TOKEN, and the template's ID (HX…) as TWILIO_CONTENT_SID.
# 5. Add an API key with "notifier keys add -name app -scopes send,read".
# 6. Run "notifier check -strict", "notifier migrate" and "notifier serve", and post request.json with that key.
#
# notifier does not read a STOP that is sent by WhatsApp. Before you send anything but codes, have your
# application receive those replies and suppress the number for each of the other types.
#
# An approved template has one language. For another, copy the account whatsapp with that template's
# content_sid, and copy the type with the new account in its first hop. The two types share their caps.
# Do not name the account in a request's address, which silently removes the SMS hop.
#
# With several sms accounts, every other policy must name one, as in {channel: sms, account: main}.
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
