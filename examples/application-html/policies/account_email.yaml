# An email that the application renders. A request needs html, text or both. See ../email-data.mjs.
# Keep secret for any email with a sign-in link or a code: without it, the dashboard masks only URLs.
# The cap defers instead of dropping, because the newest email may have the only valid link.
order: send_first
channels: [email]
data:
  subject: {filled: true, example: Sign in}
  html: {secret: true, trusted_html: true, example: "<p>Hello</p>"}
  text: {secret: true, example: Hello}
expires_after: 30m
sign_in: true
caps:
  - {name: account-emails, per: [recipient], limit: 5, window: 15m, then: defer}
