package ledger

import (
	"fmt"

	"github.com/notifier/notifier"
)

// These values are stored with a delivery's outcome to record which ledger operation
// ended the delivery.
const (
	ClosedComplete = "complete"
	ClosedReturn   = "return"
	ClosedSweep    = "sweep"
	ClosedCancel   = "cancel"
	ClosedExpire   = "expire"
)

// These values record why a lease ended before its delivery finished: the worker
// requeued the delivery, or the lease expired.
const (
	EndedReturned = "returned"
	EndedLapsed   = "lapsed"
)

// MayHaveArrivedSQL is the SQL list of the outcomes for which MayHaveArrived is true.
const MayHaveArrivedSQL = `('sent', 'unknown')`

// MayHaveArrived reports whether a call with outcome o may have reached the recipient.
func MayHaveArrived(o notifier.Outcome) bool {
	switch o {
	case notifier.OutcomeUnknown, notifier.OutcomeSent:
		return true
	case notifier.OutcomeRejected, notifier.OutcomeInvalidAddress, notifier.OutcomeNotSent:
		return false
	}
	return true
}

// AttemptMayHaveArrived applies MayHaveArrived to an attempt of a timeline. It is false while the attempt has no outcome.
func AttemptMayHaveArrived(a *notifier.AttemptView) bool {
	var o notifier.Outcome
	return o.UnmarshalText([]byte(a.Outcome)) == nil && MayHaveArrived(o)
}

// MayBeArriving reports whether an in-flight attempt may have reached the recipient.
// This is possible once a claim-first attempt has a permit or a send-first attempt has
// a lease.
func MayBeArriving(order notifier.Order, permitted bool) bool {
	return permitted || order == notifier.OrderSendFirst
}

// CheckCompletions returns an error if any completion's state is not final.
func CheckCompletions(done []Completion) error {
	for i := range done {
		if !done[i].State.Finished() || done[i].State == "" {
			return fmt.Errorf("complete %v: %q is not a final state", done[i].ID, done[i].State)
		}
	}
	return nil
}

// CallOf returns the provider call to store with a delivery's outcome, and whether the message may have reached the
// recipient. All are zero if no call was made.
func CallOf(c *Completion) (call Attempt, outcome string, maybe bool) {
	if !c.Called {
		return Attempt{}, "", false
	}
	return c.Attempt, c.Attempt.Outcome.String(), MayHaveArrived(c.Attempt.Outcome)
}
