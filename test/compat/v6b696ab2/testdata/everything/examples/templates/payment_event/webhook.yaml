# The payload can be any JSON. A value that is a single template expression keeps
# its type, so a numeric amount is sent as a number.
body:
  type: payment.status
  payment_id: "{{.payment_id}}"
  status: "{{.status}}"
  amount: "{{.amount}}"
  currency: "{{.currency}}"
