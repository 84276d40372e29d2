# If a duplicate is better than a loss, use send_first with retry: {max_unknown: 3} and expires_after: 20m.
# With the default retries and a long expiry, a message could be posted ten times, or a day late.
order: claim_first   # Slack does not deduplicate
channels: [{channel: webhook, account: slack}]
expires_after: 1h
data: {title: {filled: true, example: Cannot sign in}}
