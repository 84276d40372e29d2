order: claim_first
description: An article on the wish list costs less than before.

channels:
  - channel: apns
    collapse: "price-{{.article_id}}"
  - channel: fcm
    collapse: "price-{{.article_id}}"

data:
  article_id: {filled: true}
  article: {filled: true}
  price: {filled: true}
  # delta: says what changed, not what is. Under claim_first it is read once at
  # most; a send_first template may not use it, since it reads wrong twice.
  dropped_by: {delta: true}

expires_after: 6h

caps:
  # What is over the limit waits until there is room, or until it expires.
  - {name: nudges, per: [recipient], limit: 5, window: 24h, then: defer}
