package reconcile

import (
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// These causes appear only in reconciliation reports, never in the ledger.
const (
	causeFallback notifier.Reason = "fallback"
	causeResolved notifier.Reason = "resolved"
)

// Add counts a notification and its deliveries. An unfinished delivery is stuck if it
// should have made progress before stuckBefore.
func (r *Row) Add(n *notifier.Notification, stuckBefore time.Time) {
	r.Notifications++
	if reach.Unreached(n) {
		r.Unreached++
	}
	for i := range n.Deliveries {
		d := &n.Deliveries[i]
		r.Deliveries++
		r.States[d.State]++
		switch {
		case isStuck(n, d, stuckBefore):
			r.Stuck++
		case !d.State.Finished():
			r.Open++
		case d.Arrived():
			if reach.MayDuplicate(n.Deliveries, i) {
				r.PossiblyDuplicated[duplicateCause(n, i)]++
			} else {
				r.SentOnce++
			}
		case d.State == notifier.StateUnknown && reach.Has(d, notifier.ActNotSent):
			r.NotSent[causeResolved]++
		case reach.PossiblyLost(d):
			r.PossiblyLost++
		default:
			r.NotSent[d.Reason]++
		}
	}
}

func isStuck(n *notifier.Notification, d *notifier.DeliveryState, before time.Time) bool {
	overdue := func(t *time.Time) bool { return t != nil && !t.IsZero() && t.Before(before) }
	switch {
	case d.State.Finished():
		return false
	case overdue(&n.ExpiresAt) && !reach.IsRedrive(d): // a redrive can have its own expiry
		return true
	}
	return overdue(d.NextAttemptAt) ||
		slices.ContainsFunc(d.Attempts, func(a notifier.AttemptView) bool { return a.Outcome == "" && overdue(a.StartedAt) })
}

// duplicateCause returns why delivery i may have caused a duplicate, or "" if it cannot have.
func duplicateCause(n *notifier.Notification, i int) notifier.Reason {
	d := &n.Deliveries[i]
	if d.PossibleEffects <= 1 {
		return repeatCause(n, i, func(j int) bool { return reach.MayHaveArrived(&n.Deliveries[j]) })
	}
	for _, a := range d.Attempts {
		if a.Outcome == notifier.OutcomeUnknown.String() && a.Reason != "" {
			return a.Reason
		}
	}
	return notifier.ReasonReplyLost
}

// repeatCause reports whether delivery i duplicates an earlier delivery that arrived. It returns ReasonOperator for a
// redrive, causeFallback for another hop of the route, and "" if there is no such delivery.
func repeatCause(n *notifier.Notification, i int, arrived func(j int) bool) notifier.Reason {
	switch {
	case !reach.Repeats(n.Deliveries, i, arrived):
		return ""
	case reach.Requested(n.Deliveries, i):
		return notifier.ReasonOperator
	}
	return causeFallback
}
