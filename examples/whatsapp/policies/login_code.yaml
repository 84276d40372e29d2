# The SMS follows if WhatsApp requests fail, or if Twilio reports a failure within give_up_after. No SMS
# follows a later report, or a message that is accepted but never delivered, as to an offline phone. So also
# offer a type that sends only by SMS. Use it for users without WhatsApp too, or /statusz can report this
# type as failing. A lost response can send the code twice.
#
# Do not replace the route with failover, which would send the template's variables as the text of the SMS.
# A cap's limit of 1 drops the SMS. During a WhatsApp outage, one code can use four units of a cap.
order: send_first           # claim_first would not fall back after a failure receipt
route: first
channels:
  - {channel: sms, account: whatsapp, template: login_code_whatsapp, give_up_after: 30s}
  - {channel: sms, account: main}
data:
  code: {filled: true, code: true, type: string, example: "314159"}
expires_after: 5m
retry: {initial: 1s, factor: 2, max: 20s}
sign_in: true               # high priority; quiet hours, unsubscribes and complaints do not block it
caps:                       # both hops count
  - {name: codes-per-user, per: [recipient], limit: 20, window: 10m}
  - {name: codes-per-number, scope: address, limit: 20, window: 1h}
  # This cap limits SMS pumping. Replace US and CA with your users' countries.
  - {name: codes-abroad, scope: country, except: [US, CA], limit: 40, window: 1h}
