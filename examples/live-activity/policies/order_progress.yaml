# Updates or ends the Live Activity that order_start created:
#
#   notifier send -type order_progress -recipient u_42 -key order-42/progress/1 -entity order-42 -version 1 \
#     -data event=update -data status=cooking -data minutes:=20 -to apns=ACTIVITY_TOKEN
#
# Give each update an entity and a version, because a phone cannot order updates that were accepted in the
# same second or out of order. Do not share this type's sequence with alerts, which would suppress updates.
#
# Stop updating after an event with the reason invalid_address: the activity was dismissed or has expired.
# Do not add a fallback, which every later update would use, at the cost of dozens of SMS per order.
order: send_first
expires_after: 1h
channels: [apns]
data:
  event: {filled: true, example: update}
  status: {filled: true, example: cooking}
  minutes: {required: true, example: 20}
caps:   # defer, because suppress could drop the end
  - {name: progress, per: [recipient], limit: 20, window: 1m, then: defer}
