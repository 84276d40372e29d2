package delivery

import (
	"cmp"
	"context"
	"time"

	"github.com/notifier/notifier"
)

// spendCaps counts the attempt against its frequency caps and reports whether it may
// continue. If not, the claim is released and the delivery is requeued or suppressed.
func (w *work) spendCaps(ctx context.Context) bool {
	w.faultPoint(capsBefore)
	decision, err := w.capUnits.Spend(ctx)
	w.faultPoint(capsAfter)
	switch {
	case err != nil:
		return w.handleCapsUnavailable(ctx, err)
	case decision.Granted:
		return true
	}
	w.e.stats.CapsDenied.WithLabelValues(decision.Denied).Inc()
	w.claim.Release(ctx)
	for _, c := range w.lease.Terms.Caps {
		if c.Name == decision.Denied && c.Then == notifier.CapDefer {
			w.deferForCap(ctx, &c, decision.After)
			return false
		}
	}
	w.finish(notifier.Completion{State: notifier.StateSuppressed, Reason: notifier.ReasonCapped})
	return false
}

// deferForCap requeues a delivery that c has denied for the period after.
func (w *work) deferForCap(ctx context.Context, c *notifier.Cap, after time.Duration) {
	delay := w.e.deferrals.Delay(ctx, &w.capUnits, c, after, w.e.ledger.Clock.Now())
	w.requeue(notifier.Return{Reason: notifier.ReasonCap, After: delay})
	// The dispatcher remembers only a lane's earliest due time, and a poll finds the others up to a
	// second late. That would leave much of a short window unused.
	if a, lane := cmp.Or(w.primary, w.account), w.lease.Lane.Priority; delay < time.Minute {
		time.AfterFunc(delay, func() { a.DueAt(lane, time.Now()) })
	}
}

// handleCapsUnavailable applies the redis_down policy when the caps cannot be checked. It
// returns true to send anyway, or requeues the delivery and returns false.
func (w *work) handleCapsUnavailable(ctx context.Context, cause error) bool {
	if !w.proceedsWithoutRedis() {
		w.claim.Release(ctx)
		w.requeueForRedis(cause)
		return false
	}
	for _, c := range w.lease.Terms.Caps {
		w.e.stats.CapsUncounted.WithLabelValues(c.Name).Inc()
	}
	w.capUnits.Bypass(ctx, cause)
	return true
}

// releaseCapsAndClaim removes an unsent message from the frequency cap counts and releases the
// delivery's claim.
func (w *work) releaseCapsAndClaim(ctx context.Context) {
	w.capUnits.Refund(ctx, &w.claim)
	w.claim.Release(ctx)
}
