package ledger

import (
	"time"

	"github.com/notifier/notifier"
)

// Swept describes a delivery that the background sweep requeued or ended, because its
// lease, its permit or the delivery itself expired.
type Swept struct {
	ID        notifier.DeliveryID
	Tenant    string
	Type      string
	Order     notifier.Order
	Lane      notifier.Lane
	Fence     int64
	EffectKey string
	// RedriveOf identifies the original delivery if this one is a redrive.
	RedriveOf notifier.DeliveryID
	Tombstone time.Duration
	// State is StatePending if the delivery was requeued.
	State  notifier.State
	Reason notifier.Reason
	// Maybe counts the attempts that may have reached the recipient, including an attempt
	// whose lease or permit just expired.
	Maybe int
	// Repeats is true if another attempt could cause a duplicate.
	Repeats bool
	// Hop is the delivery's step in its route, counted from 1, or zero if it has no route.
	// See Terms.Hop.
	Hop int
	// Expiry is set only for a delivery that expired in the queue.
	Expiry Expiry
}

// Expiry describes the circumstances in which a waiting delivery expired.
type Expiry struct {
	// WaitReason is why the delivery was not due before it expired, or ReasonNone if it was due.
	WaitReason notifier.Reason
	// Tries and Fails are the counters of [Leased].
	Tries, Fails int
	// Address is the value of the delivery's address.
	Address string
}
