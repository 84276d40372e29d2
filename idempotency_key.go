package notifier

import "strconv"

// IdempotencyKey returns the idempotency key to send to a provider or receiver. It is the same in
// every attempt at the delivery.
//
// The key is the [EffectKey] until a rejected delivery is redriven. That redrive gets a new key, because a
// receiver that stores responses would replay the rejection. Once an attempt has had an unknown outcome, every
// later redrive keeps the key of that attempt. Message IDs always derive from the effect key.
func (d *Delivery) IdempotencyKey() string {
	if d.Terms.KeyRevision == 0 {
		return d.EffectKey
	}
	return Child(d.EffectKey, "revision", strconv.Itoa(d.Terms.KeyRevision))
}
