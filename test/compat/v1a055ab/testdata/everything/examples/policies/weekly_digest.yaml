order: claim_first
description: A mail with the week's articles.

channels:
  - channel: email

data:
  week: {filled: true}
  articles: {filled: true}   # a list of {title, url}
  name: {}

expires_after: 48h

priority: bulk

