package operators

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/reach"
)

type twinActionKind string

const (
	twinCancel         twinActionKind = "cancel"
	twinRetry          twinActionKind = "retry now"
	twinRedrive        twinActionKind = "redrive"
	twinResolveSent    twinActionKind = "resolve as sent"
	twinResolveNotSent twinActionKind = "resolve as not sent"
	twinResolveRedrive twinActionKind = "resolve and redrive"
)

const twinOperator = "operator"

// twinAction is a bulk action that either tenant can apply.
type twinAction struct {
	kind   twinActionKind
	filter notifier.Filter
	// fanoutKey replaces filter.Fanout, because each tenant's fan-out has its own ID.
	fanoutKey string
	// cutoff is Selection.IncludeRedrivesBefore, and expiresAt is Redrive.ExpiresAt.
	cutoff, expiresAt time.Time
	// useCursors makes each page a separate call.
	useCursors bool
}

type twinCounts struct{ done, already, redriven, refused, skipped int }

func (a *twinAction) filterFor(tenant string) notifier.Filter {
	f := a.filter
	if a.fanoutKey != "" {
		f.Fanout = fanout.ID(tenant, a.fanoutKey)
	}
	return f
}

func (a *twinAction) resolution() notifier.Resolution {
	return notifier.Resolution{Sent: a.kind == twinResolveSent, Force: true, By: twinOperator}
}

// states returns the states that the action selects, in order.
func (a *twinAction) states() []notifier.State {
	switch {
	case a.filter.State != "":
		return []notifier.State{a.filter.State}
	case a.kind == twinCancel:
		return []notifier.State{notifier.StatePending}
	case a.kind == twinRedrive:
		return []notifier.State{notifier.StateDead, notifier.StateUnknown}
	}
	return []notifier.State{notifier.StateUnknown}
}

// skips reports whether the action must skip delivery i, because it followed an operator's redrive since the cutoff.
func (a *twinAction) skips(all []notifier.DeliveryState, i int) bool {
	redrives := a.kind == twinRedrive || a.kind == twinResolveRedrive
	if !redrives || !reach.IsRedrive(&all[i]) {
		return false
	}
	return slices.ContainsFunc(all[:i+1], func(d notifier.DeliveryState) bool {
		created := reach.Action(&all[d.RedriveOf.Ordinal], notifier.ActRedrive)
		return reach.IsRedrive(&d) && created.By == twinOperator && created.At.After(a.cutoff)
	})
}

// outOfTimeContext makes a bulk action return a cursor after one page. It is never done, so queries still succeed.
type outOfTimeContext struct{ context.Context }

func (outOfTimeContext) Err() error { return context.DeadlineExceeded }

// actInBulk applies an action to the bulk tenant, and follows its cursors.
func (w *twins) actInBulk(a *twinAction, dryRun bool) (sum twinCounts) {
	ctx := context.Background()
	if a.useCursors {
		ctx = outOfTimeContext{ctx}
	}
	s := notifier.Selection{Tenant: bulkTenant, Filter: a.filterFor(bulkTenant), DryRun: dryRun, IncludeRedrivesBefore: a.cutoff}
	for more := true; more; more = s.Cursor != "" {
		got, err := w.callBulkAction(ctx, a, s)
		w.require(err)
		sum.done += got.Done
		sum.already += got.Already
		sum.redriven += got.Redriven
		sum.refused += got.Refused
		sum.skipped += got.Skipped
		s.Cursor = got.Next
	}
	if a.kind == twinRetry {
		return twinCounts{done: sum.done} // the other counts may omit deliveries that were never tried
	}
	return sum
}

func (w *twins) callBulkAction(ctx context.Context, a *twinAction, s notifier.Selection) (got notifier.Acted, err error) {
	redrive := notifier.Redrive{By: twinOperator, ExpiresAt: a.expiresAt}
	switch a.kind {
	case twinCancel:
		got, err = w.Engine.CancelAll(ctx, s, notifier.Cancellation{Reason: notifier.ReasonOperator})
	case twinRedrive, twinRetry:
		got, err = w.Engine.RedriveAll(ctx, s, redrive)
	case twinResolveRedrive:
		got, err = w.Engine.ResolveAll(ctx, s, a.resolution(), &redrive)
	case twinResolveSent, twinResolveNotSent:
		got, err = w.Engine.ResolveAll(ctx, s, a.resolution(), nil)
	}
	return got, err
}

// actOnListed is the model of a bulk action. It acts on each of the single tenant's listed deliveries by its ID.
func (w *twins) actOnListed(a *twinAction) (c twinCounts) {
	ids, skipped := w.listDeliveries(a)
	switch a.kind {
	case twinCancel: // the engine cancels only whole notifications by ID
		_, err := w.store.CancelMany(w.T.Context(), singleTenant, ids, notifier.Cancellation{Reason: notifier.ReasonOperator})
		w.require(err)
		c.done = len(ids)
	case twinRetry:
		c.done = w.retryEach(ids)
	case twinRedrive:
		c, _ = w.actOnEach(a, ids, w.redriveOne)
	case twinResolveSent, twinResolveNotSent:
		c, _ = w.actOnEach(a, ids, w.resolveOne)
	case twinResolveRedrive:
		c, ids = w.actOnEach(a, ids, w.resolveOne)
		redrives, _ := w.actOnEach(a, ids, w.redriveOne)
		c.redriven = redrives.done
		c.refused += redrives.refused
	}
	c.skipped = skipped
	return c
}

// singleAction applies an action to one delivery.
type singleAction func(*twinAction, notifier.DeliveryID) (already bool, err error)

func (w *twins) resolveOne(a *twinAction, id notifier.DeliveryID) (already bool, err error) {
	r := a.resolution()
	r.ID = id
	_, already, err = w.Engine.Resolve(w.T.Context(), singleTenant, r)
	return already, err
}

// redriveOne sets Bulk, because a filter deliberately allows less than an ID. checkRedrives tests those restrictions.
func (w *twins) redriveOne(a *twinAction, id notifier.DeliveryID) (already bool, err error) {
	r := notifier.Redrive{ID: id, By: twinOperator, ExpiresAt: a.expiresAt, Bulk: true}
	_, already, err = w.Engine.Redrive(w.T.Context(), singleTenant, r)
	return already, err
}

func (w *twins) actOnEach(a *twinAction, ids []notifier.DeliveryID, act singleAction) (c twinCounts, allowed []notifier.DeliveryID) {
	for _, id := range ids {
		already, err := act(a, id)
		if e, ok := errors.AsType[*notifier.Error](err); ok && e.Code == notifier.CodeStateConflict {
			c.refused++
			continue
		}
		w.require(err)
		allowed = append(allowed, id)
		if already {
			c.already++
		} else {
			c.done++
		}
	}
	return c, allowed
}

// retryEach ends the backoff of the webhooks among ids, and returns their number. The engine cannot do that by ID.
func (w *twins) retryEach(ids []notifier.DeliveryID) (retried int) {
	for _, id := range ids {
		_, d, err := w.store.Delivery(w.T.Context(), id)
		w.require(err)
		if d.Channel != notifier.ChannelWebhook || d.Reason != notifier.ReasonBackoff {
			continue
		}
		_, err = w.store.EndWaits(w.T.Context(), []action.Wait{{ID: id, Reason: d.Reason, Due: *d.NextAttemptAt}})
		w.require(err)
		retried++
	}
	return retried
}

// listDeliveries returns the single tenant's deliveries that match the action's filter, and checks that a search lists
// exactly their notifications. It omits and counts the earlier redrives that the action must skip.
func (w *twins) listDeliveries(a *twinAction) (ids []notifier.DeliveryID, skipped int) {
	notifications := w.notifications(singleTenant)
	f := a.filterFor(singleTenant)
	for _, f.State = range a.states() {
		var matching []notifier.ID
		for _, n := range slices.Backward(notifications) {
			for i, d := range n.Deliveries {
				if !w.matchesFilter(&f, n, &d) {
					continue
				}
				matching = append(matching, n.ID)
				if a.skips(n.Deliveries, i) {
					skipped++
				} else {
					ids = append(ids, d.ID)
				}
			}
		}
		w.checkSearch(f, slices.Compact(matching))
	}
	return ids, skipped
}

// matchesFilter applies a filter to a full timeline, without the ledger's search.
func (w *twins) matchesFilter(f *notifier.Filter, n *notifier.Notification, d *notifier.DeliveryState) bool {
	fanoutID, _ := fanout.OfMember(n.Key)
	switch {
	case !f.Picks(d),
		f.Type != "" && f.Type != n.Type,
		f.Recipient != "" && f.Recipient != n.Recipient,
		f.Fanout != "" && f.Fanout != fanoutID,
		f.Address != "" && f.Address != w.addressOf(d.ID),
		f.Unreached && !reach.Unreached(n),
		n.AcceptedAt.Before(f.Since),
		!f.Until.IsZero() && !n.AcceptedAt.Before(f.Until):
		return false
	}
	return true
}
