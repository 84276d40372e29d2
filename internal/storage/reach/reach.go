// Package reach applies notifier.Classify to the decisions that involve several deliveries
// of a notification. Its functions are pure, so the ledgers, the engine, the dashboard and
// reports get the same results. Slices of deliveries are indexed by ordinal.
package reach

import (
	"slices"
	"time"

	"github.com/notifier/notifier"
)

// ByRoute is the By value of an automatic redrive, which continues a route or retries a push after a failure receipt.
const ByRoute = "(route)"

// State returns a notification's state: pending if any delivery is unfinished, and otherwise
// the best state of a main recipient.
func State(all []notifier.DeliveryState) notifier.State {
	mains, copies := map[notifier.State]int{}, map[notifier.State]int{}
	for i := range all {
		d := &all[i]
		state := d.State
		if !state.Finished() {
			return notifier.StatePending
		}
		if state != notifier.StateDelivered && d.Arrived() {
			state = notifier.StateSent
		}
		if d.Copy {
			copies[state]++
		} else {
			mains[state]++
		}
	}
	if len(mains) == 0 {
		return notifier.Summarize(copies)
	}
	return notifier.Summarize(mains)
}

// Unreached reports whether n is a finished send_first notification that is not known to
// have reached anyone, and that was not declined. A delivery that LacksReceipt is not known to have arrived.
func Unreached(n *notifier.Notification) bool {
	others := slices.DeleteFunc(slices.Clone(n.Deliveries), func(d notifier.DeliveryState) bool {
		return d.State.Finished() && LacksReceipt(&d)
	})
	c := notifier.Classify(n.Order, others...)
	return n.Order == notifier.OrderSendFirst && c.Class != notifier.ClassReachable && !c.Stop
}

// LacksReceipt reports whether the provider accepted d, but its route also requires a receipt that reports it as
// delivered. An operator's resolution as sent replaces that receipt.
func LacksReceipt(d *notifier.DeliveryState) bool {
	if !d.AwaitReceipt || !d.Arrived() || Has(d, notifier.ActSent) {
		return false
	}
	reported, _ := notifier.ApplyReceipts(notifier.StateUnknown, notifier.ReasonNone, "", d.Receipts)
	return reported != notifier.StateDelivered
}

// IsTransientFailure reports whether a receipt with this state and reason proves that nothing arrived, for a cause that
// can end. Only Expo's receipts have these reasons.
func IsTransientFailure(state notifier.State, reason notifier.Reason) bool {
	return state == notifier.StateRejected && (reason == notifier.ReasonBadCredentials || reason == notifier.ReasonThrottled)
}

// Confirmed reports whether d counts as arrived for its route. Counts use d.Arrived instead, because a message
// without a receipt may well have arrived.
func Confirmed(d *notifier.DeliveryState) bool { return d.Arrived() && !LacksReceipt(d) }

// Superseded reports whether unfinished delivery i has become unnecessary, because the
// delivery that it redrives has arrived, or another hop of its route is Confirmed.
func Superseded(order notifier.Order, all []notifier.DeliveryState, i int) bool {
	d := &all[i]
	for of := d; IsRedrive(of); {
		if of = &all[of.RedriveOf.Ordinal]; of.Arrived() {
			return true
		}
	}
	// Under send_first, an operator may deliberately redrive a hop after another has arrived.
	var requested time.Time
	if order == notifier.OrderSendFirst && IsRedrive(d) && d.Reason != notifier.ReasonNextChannel {
		requested = Action(&all[d.RedriveOf.Ordinal], notifier.ActRedrive).At
	}
	superseded := false
	for j := range all {
		switch other := &all[j]; {
		case other.Copy || !Confirmed(other):
		case other.Hop == d.Hop:
			return false // the hop's other addresses still get the message
		case other.EndedAt.IsZero() || lastReportTime(other).After(requested):
			superseded = true
		}
	}
	return superseded
}

// lastReportTime returns the time of d's outcome or of its newest receipt, whichever is later.
func lastReportTime(d *notifier.DeliveryState) time.Time {
	last := d.EndedAt
	for _, r := range d.Receipts {
		if r.At.After(last) {
			last = r.At
		}
	}
	return last
}

// Cancelled reports whether any delivery of a notification was cancelled, even too late.
func Cancelled(all []notifier.DeliveryState) bool {
	return slices.ContainsFunc(all, func(d notifier.DeliveryState) bool {
		// Earlier releases stored some abandoned hops as cancelled with the reason gave_up.
		return d.State == notifier.StateCancelled && d.Reason != notifier.ReasonGaveUp || Has(&d, notifier.ActCancel)
	})
}

// IsRedrive reports whether a redrive created d.
func IsRedrive(d *notifier.DeliveryState) bool { return d.RedriveOf != notifier.DeliveryID{} }

// Action returns the action of the given kind that was applied to d, or the zero value.
func Action(d *notifier.DeliveryState, kind notifier.ActKind) notifier.ActView {
	if i := slices.IndexFunc(d.Acts, func(a notifier.ActView) bool { return a.Act == kind }); i >= 0 {
		return d.Acts[i]
	}
	return notifier.ActView{}
}

// Has reports whether an action of the given kind was applied to d.
func Has(d *notifier.DeliveryState, kind notifier.ActKind) bool { return Action(d, kind).Act == kind }

// WasReplacedUnsent reports whether a newer version, accepted at the given time, kept n from being sent.
func WasReplacedUnsent(n *notifier.Notification, at time.Time) bool {
	wasWaiting := false
	for i := range n.Deliveries {
		d := &n.Deliveries[i]
		if d.Arrived() || d.PossibleEffects > 0 {
			return false
		}
		wasWaiting = wasWaiting || !d.State.Finished() || !d.EndedAt.Before(at)
	}
	return wasWaiting && !n.Cancel
}
