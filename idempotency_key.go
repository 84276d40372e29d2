package notifier

// IdempotencyKey returns the idempotency key to send to a provider or receiver. It is the same in
// every attempt at the delivery.
func (d *Delivery) IdempotencyKey() string { return d.EffectKey }
