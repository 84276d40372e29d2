# Apply slackescape to every variable, after any truncate. It disables mentions such as <!channel>, and
# disguised links. mrkdwn: false disables formatting. Block Kit's plain_text objects need neither.
body:
  channel: C0123456789
  text: "New ticket: {{slackescape .title}}"
  mrkdwn: false
