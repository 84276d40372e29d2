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
func (at *attempt) precheck(context.Context) *stop {
	s := at.checkDelivery()
	if s == nil && at.isBlocked(time.Now()) {
		return afterRelease(at.requeueBlocked)
	}
	return s
}

// checkDelivery is the part of precheck that does not depend on the provider's health.
func (at *attempt) checkDelivery() *stop {
	l := at.lease
	switch now := clock.Read(); {
	case at.e.draining.Load():
		return requeue(ledger.Return{Reason: notifier.ReasonDue, Record: true, Attempt: withoutCall(notifier.ReasonDrain)})
	case at.validity.Load().Remaining(now) < safetyMargin(l.Terms.Lease):
		// Check the lease before the delivery's expiry. If the local clock jumps forward, both
		// may appear to have run out, and the delivery should then be requeued instead of ended.
		return requeueNow()
	case at.isExpired(now):
		course := ledger.Course{Maybe: l.Maybe}
		return finishAs(course.Expire(&l.Terms))
	case at.resendUnsafe(now) && !isUnsubscribedHop(l):
		return finishAs(notifier.StateUnknown, notifier.ReasonReplyLost)
	case l.Cancelled != notifier.ReasonNone:
		return finishAs(notifier.StateCancelled, l.Cancelled)
	case l.Suppressed != "":
		return at.stopForSuppression(now)
	case !hasUnreadableAddress(l) && !at.e.cfg.allows(&l.Delivery):
		return finishAs(notifier.StateSuppressed, notifier.ReasonNotAllowed)
	case at.isPaused(&l.Delivery):
		return afterRelease(at.stopForPause)
	case at.e.pauses.Stale(now):
		return requeueNow()
	case at.awaitsRename:
		return requeueAfter(renameRecheckDelay(at.ledgerTime(now).Sub(l.AcceptedAt)), notifier.ReasonPossibleRename)
	case at.quietDelay() > 0:
		return requeueAfter(at.quietDelay(), notifier.ReasonQuietHours)
	}
	return nil
}

// renameRecheckDelay returns how long a delivery of some age waits before it checks again whether its type was renamed.
// The delay grows, because a mailing can leave thousands waiting for days.
func renameRecheckDelay(age time.Duration) time.Duration {
	return min(max(age/10, 5*time.Second), 10*time.Minute)
}

// stopForSuppression ends a suppressed delivery. A restore brings back suppressions that were removed after the backup,
// so a delivery that its pause holds does not end before an operator can remove them again.
func (at *attempt) stopForSuppression(now clock.Reading) *stop {
	if at.e.pauses.Stale(now) {
		return requeueNow()
	}
	if _, held := at.e.pauses.HeldForRewind(&at.lease.Delivery); held {
		return afterRelease(at.stopForPause)
	}
	return finish(ledger.Completion{State: notifier.StateSuppressed, Reason: notifier.ReasonSuppression, Cause: at.lease.Cause})
}

// stopForPause postpones a paused delivery. If a rewind caused the pause, and the delivery's tombstone has the
// outcome that the ledger lost, it ends the delivery with that outcome instead.
func (at *attempt) stopForPause() *stop {
	d := &at.lease.Delivery
	since, held := at.e.pauses.HeldForRewind(d)
	if !held {
		return requeuePaused(at.e.pauses.Delay(d))
	}
	pauseAge := at.ledgerTime(clock.Read()).Sub(since)
	tombstone, ok := at.claim.FindLostOutcome(context.Background(), d.Order, pauseAge)
	// Crash here: nothing was written. The sweep requeues the delivery, which repeats the lookup.
	switch {
	case !ok:
		return requeuePaused(min(at.e.pauses.Delay(d), coord.LookupRetryDelay(pauseAge, d.Terms.Tombstone)))
	case tombstone == nil:
		return requeuePaused(at.e.pauses.Delay(d))
	default:
		return at.stopForClaimAhead(tombstone)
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

// hasUnreadableAddress reports whether the allowlist cannot judge a delivery. stopIfUnreadable prevents its call.
func hasUnreadableAddress(l *ledger.Leased) bool { return l.Unreadable != nil && l.Address.Value == "" }

func (at *attempt) stopIfUnreadable(ctx context.Context) *stop {
	if at.lease.Unreadable == nil {
		return nil
	}
	return at.stopForUnreadable(ctx, at.lease.Unreadable)
}

// stopForUnreadable handles a delivery whose stored data cannot be decoded. Corrupt data ends it. Otherwise it waits,
// without using an attempt, for a node that knows the format.
func (at *attempt) stopForUnreadable(ctx context.Context, cause error) *stop {
	if s := at.precheck(ctx); s != nil {
		// An unsubscribe, for example, must stop the route, which a dead delivery would continue.
		return s
	}
	if errors.Is(cause, corrupt.Err) {
		at.e.log.Error("delivery cannot be sent: its stored data is corrupt", "delivery", at.lease.ID.String(), "err", cause)
		return finishAs(notifier.StateDead, notifier.ReasonBadContent)
	}
	at.e.log.Error("delivery postponed: its stored data has an unknown format", "delivery", at.lease.ID.String(), "err", cause)
	return requeueAfter(unknownFormatDelay, notifier.ReasonLedgerError)
}

// applyReplies checks a delivery against the choices that its lease does not reflect: the suppressions of its type's other
// names, the choices that wait for the ledger, and the STOP and START replies from its number. They can set or clear
// at.lease.Suppressed. It runs once per attempt, because a borrowed delivery that was cleared later would have skipped
// checkBackup.
func (at *attempt) applyReplies(ctx context.Context) *stop {
	if at.repliesApplied {
		return nil
	}
	at.repliesApplied = true
	if !at.needsChoices() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(store.Timeout, at.timeLeft()/4))
	defer cancel()
	switch outdated, err := at.readChoices(ctx); {
	case err != nil:
		at.e.log.Warn("delivery postponed: cannot check the recipient's opt-outs", "delivery", at.lease.ID.String(), "err", err)
		return requeueForLedger()
	case outdated:
		return requeueNow()
	}
	return nil
}

// needsChoices reports whether applyReplies has anything to read.
func (at *attempt) needsChoices() bool {
	return len(at.lease.OtherTypes) > 0 || at.e.suppressions.NeedsReplies(at.lease)
}

// readChoices makes the reads of applyReplies.
func (at *attempt) readChoices(ctx context.Context) (outdated bool, err error) {
	if len(at.lease.OtherTypes) > 0 {
		if at.awaitsRename, err = at.e.suppressions.ApplyRenames(ctx, at.lease); err != nil {
			return false, err
		}
	}
	if !at.e.suppressions.NeedsReplies(at.lease) {
		return false, nil
	}
	return at.e.suppressions.ApplyReplies(ctx, at.lease)
}
