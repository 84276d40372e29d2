package delivery

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/engine/coord"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// endOrRequeuePaused postpones a paused delivery. If a rewind caused the pause, and the delivery's tombstone has the
// outcome that the ledger lost, it ends the delivery with that outcome instead.
func (w *work) endOrRequeuePaused() {
	d := &w.lease.Delivery
	since, held := w.e.pauses.HeldForRewind(d)
	if !held {
		w.requeuePaused(w.e.pauses.Delay(d))
		return
	}
	pauseAge := w.ledgerTime(clock.Read()).Sub(since)
	tombstone, ok := w.claim.FindLostOutcome(context.Background(), d.Order, pauseAge)
	// Crash here: nothing was written. The sweep requeues the delivery, which repeats the lookup.
	switch {
	case !ok:
		w.requeuePaused(min(w.e.pauses.Delay(d), coord.LookupRetryDelay(pauseAge, d.Terms.Tombstone)))
	case tombstone == nil:
		w.requeuePaused(w.e.pauses.Delay(d))
	default:
		w.recordDuplicate(tombstone)
		w.handleClaimAhead(tombstone)
	}
}

// requeuePaused postpones the delivery by delay, which is zero if its pause has just ended.
func (w *work) requeuePaused(delay time.Duration) {
	reason := notifier.ReasonPaused
	if delay == 0 {
		reason = notifier.ReasonDue
	}
	w.requeue(ledger.Return{Reason: reason, After: delay})
}
