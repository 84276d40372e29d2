order: send_first
description: Sends the invoice of a paid booking.
channels: [email]
data:
  lines:
    filled: true
    items:
      fields:
        description: {filled: true, type: string, example: Haircut}
        amount: {filled: true, type: number, example: 32.5}
attachments: {max_bytes: 1048576, required: true}
expires_after: 72h
caps: [{name: invoices, limit: 10, window: 1h, then: defer}]
