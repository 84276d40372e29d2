package ledger

import (
	"time"

	"github.com/notifier/notifier"
)

// Accepted builds delivery i of a newly stored notification without querying the
// database. The result equals what a later read would return, so times are truncated to
// microseconds.
func Accepted(in *Intent, i int, id notifier.ID, now time.Time) notifier.Delivery {
	d := in.Deliveries[i]
	d.ID = notifier.DeliveryID{Notification: id, Ordinal: uint16(i)}
	d.Tenant, d.Key, d.Type, d.Recipient, d.Order = in.Tenant, in.Key, in.Type, in.Recipient, in.Order
	d.AcceptedAt, d.SendAt = now, now
	if in.SendAt.After(now) {
		d.SendAt = in.SendAt.Truncate(time.Microsecond).UTC()
	}
	if d.ExpiresAt.IsZero() {
		d.ExpiresAt = in.ExpiresAt
	}
	if !d.ExpiresAt.IsZero() {
		d.ExpiresAt = d.ExpiresAt.Truncate(time.Microsecond).UTC()
	}
	return d
}
