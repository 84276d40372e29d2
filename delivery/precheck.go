package delivery

import (
	"context"
	"errors"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/engine/coord"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// precheck stops an attempt that must not proceed. It runs before the attempt's expensive steps; checkGate repeats the
// time-critical checks at the last moment. It has no side effects, so it can be repeated during a wait.
func (w *work) precheck(context.Context) *stop {
	s := w.checkDelivery()
	if s == nil && w.isBlocked(time.Now()) {
		return afterRelease(w.requeueBlocked)
	}
	return s
}

// checkDelivery is the part of precheck that does not depend on the provider's health.
func (w *work) checkDelivery() *stop {
	l := w.lease
	switch now := clock.Read(); {
	case w.e.draining.Load():
		return requeue(ledger.Return{Reason: notifier.ReasonDue, Record: true, Attempt: withoutCall(notifier.ReasonDrain)})
	case w.validity.Load().Remaining(now) < safetyMargin(l.Terms.Lease):
		// Check the lease before the delivery's expiry. If the local clock jumps forward, both
		// may appear to have run out, and the delivery should then be requeued instead of ended.
		return requeueNow()
	case w.isExpired(now):
		course := ledger.Course{Maybe: l.Maybe}
		return finishAs(course.Expire(&l.Terms))
	case w.resendUnsafe(now) && !isUnsubscribedHop(l):
		return finishAs(notifier.StateUnknown, notifier.ReasonReplyLost)
	case l.Cancelled != notifier.ReasonNone:
		return finishAs(notifier.StateCancelled, l.Cancelled)
	case l.Suppressed != "":
		return w.stopForSuppression(now)
	case !w.e.cfg.allows(&l.Delivery):
		return finishAs(notifier.StateSuppressed, notifier.ReasonNotAllowed)
	case w.isPaused(&l.Delivery):
		return afterRelease(w.stopForPause)
	case w.e.pauses.Stale(now):
		return requeueNow()
	case w.quietDelay() > 0:
		return requeueAfter(w.quietDelay(), notifier.ReasonQuietHours)
	}
	return nil
}

// stopForSuppression ends a suppressed delivery. A restore brings back suppressions that were removed after the backup,
// so a delivery that its pause holds does not end before an operator can remove them again.
func (w *work) stopForSuppression(now clock.Reading) *stop {
	if w.e.pauses.Stale(now) {
		return requeueNow()
	}
	if _, held := w.e.pauses.HeldForRewind(&w.lease.Delivery); held {
		return afterRelease(w.stopForPause)
	}
	return finish(ledger.Completion{State: notifier.StateSuppressed, Reason: notifier.ReasonSuppression, Cause: w.lease.Cause})
}

// stopForPause postpones a paused delivery. If a rewind caused the pause, and the delivery's tombstone has the
// outcome that the ledger lost, it ends the delivery with that outcome instead.
func (w *work) stopForPause() *stop {
	d := &w.lease.Delivery
	since, held := w.e.pauses.HeldForRewind(d)
	if !held {
		return requeuePaused(w.e.pauses.Delay(d))
	}
	pauseAge := w.ledgerTime(clock.Read()).Sub(since)
	tombstone, ok := w.claim.FindLostOutcome(context.Background(), d.Order, pauseAge)
	// Crash here: nothing was written. The sweep requeues the delivery, which repeats the lookup.
	switch {
	case !ok:
		return requeuePaused(min(w.e.pauses.Delay(d), coord.LookupRetryDelay(pauseAge, d.Terms.Tombstone)))
	case tombstone == nil:
		return requeuePaused(w.e.pauses.Delay(d))
	default:
		return w.stopForClaimAhead(tombstone)
	}
}

// requeuePaused postpones a delivery by delay, which is zero if its pause has just ended.
func requeuePaused(delay time.Duration) *stop {
	if delay == 0 {
		return requeueNow()
	}
	return requeueAfter(delay, notifier.ReasonPaused)
}

// unknownFormatDelay is how long a delivery waits if this node does not know the format of its stored data.
const unknownFormatDelay = time.Minute

func (w *work) stopIfUnreadable(ctx context.Context) *stop {
	if w.lease.Unreadable == nil {
		return nil
	}
	return w.stopForUnreadable(ctx, w.lease.Unreadable)
}

// stopForUnreadable handles a delivery whose stored data cannot be decoded. Corrupt data ends it. Otherwise it waits,
// without using an attempt, for a node that knows the format.
func (w *work) stopForUnreadable(ctx context.Context, cause error) *stop {
	if s := w.precheck(ctx); s != nil {
		// An unsubscribe, for example, must stop the route, which a dead delivery would continue.
		return s
	}
	if errors.Is(cause, corrupt.Err) {
		w.e.log.Error("delivery cannot be sent: its stored data is corrupt", "delivery", w.lease.ID.String(), "err", cause)
		return finishAs(notifier.StateDead, notifier.ReasonBadContent)
	}
	w.e.log.Error("delivery postponed: its stored data has an unknown format", "delivery", w.lease.ID.String(), "err", cause)
	return requeueAfter(unknownFormatDelay, notifier.ReasonLedgerError)
}

// applyReplies checks a delivery against the choices that its lease does not reflect: the suppressions of its type's other
// names, the choices that wait for the ledger, and the STOP and START replies from its number. They can set or clear
// w.lease.Suppressed. It runs once per attempt, because a borrowed delivery that was cleared later would have skipped
// checkBackup.
func (w *work) applyReplies(ctx context.Context) *stop {
	if w.repliesApplied {
		return nil
	}
	w.repliesApplied = true
	w.e.suppressions.ApplyRenames(w.lease)
	if !w.e.suppressions.NeedsReplies(w.lease) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(store.Timeout, w.timeLeft()/4))
	defer cancel()
	switch outdated, err := w.e.suppressions.ApplyReplies(ctx, w.lease); {
	case err != nil:
		w.e.log.Warn("delivery postponed: cannot check the recipient's opt-outs", "delivery", w.lease.ID.String(), "err", err)
		return requeueForLedger()
	case outdated:
		return requeueNow()
	}
	return nil
}
