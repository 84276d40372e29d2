package route

import (
	"math"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reach"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/ledger"
)

// Action plans an operator's action on one delivery of a notification.
type Action func(n *Notification, d *Delivery, now time.Time) action.Result

// Apply plans the action on the delivery of n with the given ordinal, which must belong to tenant. n may be nil if
// the notification does not exist. An action sees the effects of those planned before it.
func (a Action) Apply(n *Notification, tenant string, ordinal uint16, now time.Time) action.Result {
	if n == nil || int(ordinal) >= len(n.Deliveries) || n.Deliveries[ordinal].Tenant != tenant {
		return action.Result{Err: ledger.NoSuch("delivery")}
	}
	return a(n, n.Deliveries[ordinal], now)
}

// Resolve returns the action that records r.
func Resolve(r *notifier.Resolution) Action {
	return func(n *Notification, d *Delivery, now time.Time) (out action.Result) {
		if out.Already, out.Err = d.standing.Resolve(r, now); out.Err == nil && !out.Already {
			d.standing.Said = ledger.Said(r.Sent).String()
			n.Plan.Resolve = append(n.Plan.Resolve, d.ID)
		}
		return out
	}
}

// Redrive returns the action that sends a delivery again. If the delivery's route has ended
// without reaching the recipient, the route restarts at the delivery's hop. mayRestart is false
// while nodes of earlier releases can run, because they would never start its later hops.
func Redrive(r *notifier.Redrive, mayRestart bool) Action {
	return func(n *Notification, d *Delivery, now time.Time) (out action.Result) {
		out.Maybe = d.standing.Maybe
		if i := slices.IndexFunc(n.Deliveries, func(c *Delivery) bool { return c.RedriveOf == d.ID }); i >= 0 {
			out.ID, out.Already = n.Deliveries[i].ID, true
			return out
		}
		expires, err := d.standing.Redrive(r, now)
		if err == nil {
			err = reach.CheckRedrive(d.Order, n.deliveryViews(), int(d.ID.Ordinal), r.Bulk)
		}
		if err == nil && !n.hasFreeOrdinals() {
			err = &notifier.Error{Code: notifier.CodeStateConflict, Message: "the notification has too many deliveries: send a new notification"}
		}
		if out.Err = err; err != nil {
			return out
		}
		restarts := mayRestart && n.redriveRestartsRoute(d)
		created := n.createRedrive(d, r.By, expires, now)
		if out.Lane = created.Lane; !r.DryRun {
			out.ID = created.ID
		}
		if !restarts {
			return out
		}
		for _, later := range n.filterDeliveries(func(l *Delivery) bool { return l.Terms.Hop > d.Terms.Hop && !l.NoContent && l.View.Redrivable(l.Order) }) {
			n.createRedrive(later, r.By, expires, now).waitForEarlierHop()
			out.Parked = append(out.Parked, later.Lane.Channel)
		}
		n.setPosition(Begin(&created.Delivery, now))
		return out
	}
}

// redriveRestartsRoute reports whether a redrive of d restarts its route.
func (n *Notification) redriveRestartsRoute(d *Delivery) bool {
	return d.Terms.Hop > 0 && !d.Terms.Copy && !reach.Cancelled(n.deliveryViews()) && !slices.ContainsFunc(n.Deliveries, func(o *Delivery) bool {
		return !o.Terms.Copy && (o.View.Arrived() || o.Terms.Hop != d.Terms.Hop && o.isUnfinished() && !reach.AwaitsRestart(&o.View))
	})
}

// hasFreeOrdinals reports whether there are enough unused 16-bit delivery ordinals to redrive every delivery once
// more.
func (n *Notification) hasFreeOrdinals() bool { return 2*len(n.Deliveries) <= math.MaxUint16 }

// createRedrive plans a redrive of original that is due at once.
func (n *Notification) createRedrive(original *Delivery, by string, expires, now time.Time) *Delivery {
	d := &Delivery{Delivery: original.Delivery, Due: now, By: by}
	d.ID.Ordinal, d.RedriveOf, d.SendAt, d.ExpiresAt = uint16(len(n.Deliveries)), original.ID, now, expires
	d.View.State, d.View.Reason = notifier.StatePending, notifier.ReasonDue
	original.View.Acts = append(original.View.Acts, notifier.ActView{Act: notifier.ActRedrive, At: now, By: by})
	n.Add(d, "", nil)
	n.Plan.Create = append(n.Plan.Create, d)
	return d
}

// waitForEarlierHop makes a new delivery wait for an earlier hop, as Delivery.FirstDue does at acceptance.
func (d *Delivery) waitForEarlierHop() {
	d.View.Reason, d.Due = notifier.ReasonNextChannel, d.ExpiresAt
}
