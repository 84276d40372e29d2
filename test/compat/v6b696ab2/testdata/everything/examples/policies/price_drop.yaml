# A promotional push: an item on the wish list is now cheaper.
#
# claim_first (at most once): a duplicate is worse than a lost message.
order: claim_first
description: An article on the wish list costs less than before.

channels:
  - channel: apns
    collapse: "price-{{.article_id}}"
  - channel: fcm
    collapse: "price-{{.article_id}}"

data:
  article_id: {filled: true, example: "9"}
  article: {filled: true, example: Tent}
  price: {filled: true, example: "$149.00"}
  # delta: the value is a change, not a state, so a duplicate would mislead the
  # recipient. Only claim_first templates may use it.
  dropped_by: {delta: true, example: "$50.00"}

# Prices go out of date quickly.
expires_after: 6h

caps:
  # Frequency cap: deliveries over the limit wait until they fit or expire.
  - {name: nudges, per: [recipient], limit: 5, window: 24h, then: defer}
