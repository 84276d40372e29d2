package reach

import (
	"fmt"
	"time"

	"github.com/notifier/notifier"
)

// CheckRedrive returns a conflict if the notification's other deliveries forbid a redrive of
// delivery i. bulk is true if a filter selected the delivery. That is less deliberate than
// naming its ID, so it must not override a cancellation, repeat a resend or send on a second hop.
func CheckRedrive(order notifier.Order, all []notifier.DeliveryState, i int, bulk bool) error {
	const useID = "; to send it anyway, redrive the delivery by its ID"
	d, atMostOnce := &all[i], order == notifier.OrderClaimFirst
	if bulk && Cancelled(all) {
		return conflictError("the notification was cancelled" + useID)
	}
	if bulk && (d.Resent() || d.Hop > 0 && Resent(all)) {
		return conflictError("the message was already resent" + useID)
	}
	for j := range all {
		other := &all[j]
		endedUnconfirmed := other.State.Finished() && LacksReceipt(other)
		if other.Hop == d.Hop || other.Copy || AwaitsRestart(other) || endedUnconfirmed {
			continue
		}
		c := notifier.Classify(order, *other)
		var problem string
		switch {
		case c.Class == notifier.ClassReached:
			problem = "was sent"
		case c.Class == notifier.ClassReachable:
			problem = "has not ended yet"
		case c.Class == notifier.ClassPossiblyReached && atMostOnce:
			problem = "may have arrived and is not resolved as not sent"
		case c.Stop && other.Hop < d.Hop && bulk:
			return conflictError("the route's %s step ended the route with the reason %s"+useID, other.Channel, other.Reason)
		default:
			continue
		}
		switch {
		case atMostOnce:
			return conflictError("claim_first never sends twice, and the route's %s step %s", other.Channel, problem)
		case bulk:
			return conflictError("the route's %s step %s"+useID, other.Channel, problem)
		}
	}
	if bulk && restartedElsewhere(all, d) {
		return conflictError("the route was already restarted at another step" + useID)
	}
	return nil
}

// FirstPossibleSend returns the earliest delivery that may have arrived, among delivery i and those that the route
// resumed to create it. An operator's redrive accepts the risk of a duplicate, so the search ends there.
func FirstPossibleSend(all []notifier.DeliveryState, i int) (first int, ok bool) {
	for ; ; i = int(all[i].RedriveOf.Ordinal) {
		if all[i].PossibleEffects > 0 {
			first, ok = i, true
		}
		if !IsRedrive(&all[i]) || Requested(all, i) {
			return first, ok
		}
	}
}

// KeyDeadline returns the time from which a receiver that keeps idempotency keys for window may have forgotten d's.
// It counts from the earliest time at which d could have been sent, and relies on only half of the window to allow
// for slow requests.
func KeyDeadline(d *notifier.Delivery, window time.Duration) time.Time {
	return d.Terms.Quiet.NextAllowed(d.SendAt).Add(window / 2)
}

// AwaitsRestart reports whether d is a redrive that waits for an earlier hop of its route.
func AwaitsRestart(d *notifier.DeliveryState) bool {
	return IsRedrive(d) && d.Reason == notifier.ReasonNextChannel
}

// restartedElsewhere reports whether an operator has redriven another hop since d ended, and more recently than d's
// own hop. Without this check, a retried bulk redrive would restart a route a second time. A restart at d's hop does not
// count, because it redrives the later hops at the same instant.
func restartedElsewhere(all []notifier.DeliveryState, d *notifier.DeliveryState) bool {
	var sameHop, otherHop time.Time
	for j := range all {
		a := Action(&all[j], notifier.ActRedrive)
		if a.By == ByRoute || a.At.Before(d.EndedAt) {
			continue
		}
		latest := &otherHop
		if all[j].Hop == d.Hop {
			latest = &sameHop
		}
		if a.At.After(*latest) {
			*latest = a.At
		}
	}
	return otherHop.After(sameHop)
}

func conflictError(format string, args ...any) error {
	return &notifier.Error{Code: notifier.CodeStateConflict, Message: fmt.Sprintf(format, args...)}
}
