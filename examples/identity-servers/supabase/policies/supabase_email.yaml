description: A Supabase Auth email with a link and a code, such as a password reset.
order: send_first
channels:
  - {channel: email, send_timeout: 30s}   # a new version waits this long for a hung email
data:
  action: {filled: true, example: recovery}
  code: {filled: true, code: true, type: string, example: "314159"}
  hash: {required: true, secret: true, example: EXAMPLE}
  redirect: {required: true, example: "https://shop.example.com/"}
sequence: supabase_tokens   # rename it if the database's clock has gone backwards
expires_after: 1h           # Supabase's email OTP expiry, which must exceed the cap's window
sign_in: true               # high priority; quiet hours, unsubscribes and complaints do not block it
caps:                       # each request invalidates the previous link, so the last email must not be dropped
  - {name: supabase-emails, per: [recipient], limit: 5, window: 15m, then: defer}
