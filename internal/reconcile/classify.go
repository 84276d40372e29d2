package reconcile

import (
	"slices"
	"time"

	"github.com/notifier/notifier"
)

// Causes that only reports use.
const (
	causeFallback notifier.Reason = "fallback"
	causeResolved notifier.Reason = "resolved"
)

// Add counts a notification and its deliveries. An unfinished delivery is stuck if it
// should have made progress before stuckBefore.
func (r *Row) Add(n *notifier.Notification, stuckBefore time.Time) {
	r.Notifications++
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
			if cause := duplicateCause(n, i); cause != "" {
				r.PossiblyDuplicated[cause]++
			} else {
				r.SentOnce++
			}
		case d.State == notifier.StateUnknown && resolvedNotSent(d):
			r.NotSent[causeResolved]++
		case mayHaveArrived(d) && !resolvedNotSent(d):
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
	case overdue(&n.ExpiresAt) && !isRedrive(d): // a redrive can have its own expiry
		return true
	}
	return overdue(d.NextAttemptAt) ||
		slices.ContainsFunc(d.Attempts, func(a notifier.AttemptView) bool { return a.Outcome == "" && overdue(a.StartedAt) })
}

func isRedrive(d *notifier.DeliveryState) bool { return d.RedriveOf != notifier.DeliveryID{} }

func resolvedNotSent(d *notifier.DeliveryState) bool {
	return slices.ContainsFunc(d.Acts, func(a notifier.ActView) bool { return a.Act == notifier.ActNotSent })
}

// mayHaveArrived is false if no attempt can have taken effect or the message bounced.
func mayHaveArrived(d *notifier.DeliveryState) bool {
	return d.Arrived() || d.State == notifier.StateUnknown || d.PossibleEffects > 0 && len(d.Receipts) == 0
}

// duplicateCause returns why delivery i may have caused a duplicate, or "" if it cannot have.
func duplicateCause(n *notifier.Notification, i int) notifier.Reason {
	d := &n.Deliveries[i]
	if d.PossibleEffects <= 1 {
		return repeatCause(n, i, func(j int) bool { return mayHaveArrived(&n.Deliveries[j]) })
	}
	for _, a := range d.Attempts {
		if a.Outcome == notifier.OutcomeUnknown.String() && a.Reason != "" {
			return a.Reason
		}
	}
	return notifier.ReasonReplyLost
}

// repeatCause returns why delivery i repeats an earlier delivery that arrived: it is a
// redrive, or another hop of the route. It returns "" if there is no such delivery.
func repeatCause(n *notifier.Notification, i int, arrived func(j int) bool) notifier.Reason {
	d := &n.Deliveries[i]
	original := d.RedriveOf
	for j := i - 1; j >= 0; j-- {
		earlier := &n.Deliveries[j]
		related := earlier.Hop != d.Hop
		if earlier.ID == original {
			related, original = true, earlier.RedriveOf
		}
		if !related || !arrived(j) {
			continue
		}
		if isRedrive(d) {
			return notifier.ReasonOperator
		}
		return causeFallback
	}
	return ""
}
