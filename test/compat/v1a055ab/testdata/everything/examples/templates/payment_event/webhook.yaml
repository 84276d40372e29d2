body:
  type: payment.status
  payment_id: "{{.payment_id}}"
  status: "{{.status}}"
  amount: "{{.amount}}"
  currency: "{{.currency}}"
