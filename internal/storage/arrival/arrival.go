// Package arrival infers from a notification's timeline which messages may have reached the
// recipient. Reconciliation and the dashboard's counts share these rules.
package arrival

import (
	"slices"

	"github.com/notifier/notifier"
)

// Possible reports whether d may have arrived. It is false if no attempt can have taken
// effect or the message bounced.
func Possible(d *notifier.DeliveryState) bool {
	return d.Arrived() || d.State == notifier.StateUnknown || d.PossibleEffects > 0 && len(d.Receipts) == 0
}

// ResolvedNotSent reports whether an operator resolved d as not sent.
func ResolvedNotSent(d *notifier.DeliveryState) bool {
	return slices.ContainsFunc(d.Acts, func(a notifier.ActView) bool { return a.Act == notifier.ActNotSent })
}

// PossiblyLost reports whether it is still unknown if a finished delivery arrived.
func PossiblyLost(d *notifier.DeliveryState) bool {
	return !d.Arrived() && Possible(d) && !ResolvedNotSent(d)
}

// EarlierCopy reports whether match is true for the index of an earlier copy of delivery i:
// the original of a redrive, or another hop of the route.
func EarlierCopy(n *notifier.Notification, i int, match func(j int) bool) bool {
	d := &n.Deliveries[i]
	original := d.RedriveOf
	for j := i - 1; j >= 0; j-- {
		earlier := &n.Deliveries[j]
		related := earlier.Hop != d.Hop
		if earlier.ID == original {
			related, original = true, earlier.RedriveOf
		}
		if related && match(j) {
			return true
		}
	}
	return false
}
