order: send_first
description: Reminds a customer of a booking, one day ahead.
channels: [email]
require_entity: true
data:
  service: {filled: true, one_of: [haircut, shave]}
  starts_at: {filled: true, type: string, example: "2027-03-14T09:30:00Z"}
expires_after: 12h
caps: [{name: reminders, limit: 10, window: 1h, then: defer}]
