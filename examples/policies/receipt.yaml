# Emails a receipt in English or German. Its templates use a shared layout, and format
# amounts and dates for the request's locale and time zone.
#
# send_first (at least once): a duplicate receipt is better than a missing one.
order: send_first
description: Confirms a payment and lists the purchased items.

channels:
  - email

data:
  name: {filled: true, example: Anna}
  order_id: {filled: true, example: "1042"}
  paid_at: {filled: true, example: "2026-03-14T23:30:00Z"}   # RFC 3339
  currency: {filled: true, example: EUR}                     # ISO 4217
  items:
    filled: true
    example:
      - {name: "Yirgacheffe, 500 g", quantity: 3, price: 18.90, amount: 56.70}
      - {name: Barista Set, quantity: 2, price: 14.15, amount: 28.30}
  total: {filled: true, example: 85.00}

attachments: {max_bytes: 2097152}   # 2 MiB, for the PDF

expires_after: 72h

caps:
  # Keep the window short, because the cap also paces retries that may be duplicates.
  - {name: per-receipt, per: [recipient, order_id], limit: 3, window: 1h, then: suppress}
