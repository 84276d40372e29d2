# Posts to Slack's chat.postMessage, which needs a token and reports errors with the status 200.
# Export SLACK_TOKEN and WEBHOOK_SECRET, and add an API key with "notifier keys add -name app -scopes send,read".
# Then run "notifier migrate" and "notifier serve", and post request.json with that key.
#
# Slack's incoming webhooks and Discord have the token in the URL, and need neither headers nor success_body.
# For Discord, add ?wait=true to the URL so that it reports failures, and allowed_mentions: {parse: []} to
# the body to disable mentions.
listen: {http: "127.0.0.1:8080"}
channels:
  webhook:
    slack:
      secrets: {default: ["${WEBHOOK_SECRET}"]}   # required, although Slack ignores signatures
      headers:
        https://slack.com: {Authorization: "Bearer ${SLACK_TOKEN}"}
      success_body: '{"ok": true}'
