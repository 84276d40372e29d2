package delivery

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/engine/batch"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/engine/store"
)

// A permit is the ledger write that authorizes one provider call for a claim_first delivery. It
// is committed before the call, and the at-most-once guarantee rests on it.
//
// If the process crashes between the permit and the request, the delivery ends as unknown
// although nothing was sent. To limit such losses, each account has a semaphore of size
// permitBatch, called the permit window. An attempt acquires the semaphore just before its permit
// is written, and releases it when its request starts to be sent.

// maxConnectInWindow is how long a webhook or Web Push call may hold the permit window while connecting. Otherwise a
// few unreachable hosts would fill it.
const maxConnectInWindow = 250 * time.Millisecond

// acquirePermit requests a permit and reports whether the provider may be called. An error
// counts as a denial. If it returns false, the delivery has been requeued or ended.
func (w *work) acquirePermit(ctx context.Context) bool {
	granted, err := w.e.permits.Submit(w) // the batcher calls requestPermits
	if errors.Is(err, batch.ErrExpired) {
		w.permitSkipped = errLeaseExpiring
	}
	switch {
	case err == nil && granted:
		w.permitted = true
		w.capUnits.Recount(ctx)
		return w.extendClaimForPermit(ctx)
	case w.permitSkipped != nil:
		w.releaseCapsAndClaim(ctx)
		w.endOrRequeue(w.permitSkipped)
		return false
	case err != nil:
		w.e.log.Warn("failed to acquire permit", "delivery", w.lease.ID.String(), "err", err)
	}
	w.releaseCapsAndClaim(ctx)
	// The permit may have been committed, but this attempt will not use it, so a retry is safe.
	w.requeue(notifier.Return{Reason: notifier.ReasonDue, Unsent: true, After: time.Second,
		Attempt: notifier.Attempt{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}})
	return false
}

// requestPermits requests permits for a batch of attempts and reports which were granted. It
// first checks that each attempt may still proceed, because a delivery may have expired or been
// paused while it waited for the batch.
func (e *Engine) requestPermits(ctx context.Context, attempts []*work) ([]bool, error) {
	e.accepts.Wake() // the permit queue is shorter now, so acceptLimit may allow a batch
	start := clock.Read()
	var permits []owned[notifier.Permit]
	for _, w := range attempts {
		if w.permitSkipped = w.precheck(); w.permitSkipped != nil {
			w.leavePermitWindow()
			continue
		}
		permits = append(permits, owned[notifier.Permit]{w.owner, notifier.Permit{Hold: w.lease.Hold(), For: w.lease.Terms.SendTimeout + callGrace}})
	}
	granted := make([]bool, len(attempts))
	if len(permits) == 0 {
		return granted, nil
	}
	results, err := e.writePermits(ctx, permits)
	e.health.ProbeOnError(err)
	e.health.Failures.Record(store.OpPermit, err)
	if err != nil {
		return nil, err
	}
	for i, w := range attempts {
		if w.permitSkipped != nil {
			continue
		}
		if granted[i] = results[0]; granted[i] {
			w.validity.Store(&clock.Period{Start: start, Length: w.lease.Terms.SendTimeout + callGrace})
		}
		results = results[1:]
	}
	return granted, nil
}

func (e *Engine) writePermits(ctx context.Context, permits []owned[notifier.Permit]) ([]bool, error) {
	if skipPermits {
		return slices.Repeat([]bool{true}, len(permits)), nil
	}
	return writeByOwner(permits, func(owner notifier.Owner, group []notifier.Permit) ([]bool, error) {
		return e.ledger.Permit(ctx, owner, group)
	})
}

// extendClaimForPermit makes the claim last as long as a tombstone would, so that it prevents
// duplicates even if this process crashes during the call. A lost claim is acquired again.
//
// It returns false if another attempt has sent or is sending the message. It returns true if the
// claim store is unavailable, or if the claim belongs to an older attempt, which has no permit
// and cannot send.
func (w *work) extendClaimForPermit(ctx context.Context) bool {
	ttl := max(w.validity.Load().Length, w.tombstoneTTL())
	if w.claim.Renew(ctx, ttl) {
		return true
	}
	ans, err := w.claim.Acquire(ctx, ttl)
	if err != nil {
		return true
	}
	switch ans.Status {
	case claims.StatusDone, claims.StatusStale, claims.StatusConflict:
		w.recordDuplicate(&ans)
		w.capUnits.Refund(ctx, &w.claim)
		w.handleClaimAhead(&ans)
		return false
	case claims.StatusGranted, claims.StatusHeld:
	}
	return true
}

// enterPermitWindow counts the attempt towards the account's limit on unused permits. It returns
// false if the limit has been reached.
func (w *work) enterPermitWindow() bool {
	select {
	case w.account.permitWindow <- struct{}{}:
		w.inPermitWindow.Store(true)
		return true
	default:
		return false
	}
}

// leavePermitWindow stops counting the attempt towards the account's limit on unused permits, so
// that another attempt can request one. It is idempotent.
func (w *work) leavePermitWindow() {
	if w.inPermitWindow.CompareAndSwap(true, false) {
		w.account.lastWindowExit.Store(time.Now().UnixNano())
		<-w.account.permitWindow
		w.e.permits.Wake()
	}
}

// isUrgent reports whether the attempt gets its permit ahead of those that are already waiting.
func (w *work) isUrgent() bool { return w.lease.Lane.Priority == notifier.PriorityHigh }

// permitWaitExpired reports whether the lease is too close to expiry to keep waiting for a permit.
func (w *work) permitWaitExpired() bool {
	return w.timeLeft() < safetyMargin(w.lease.Terms.Lease)+batch.ExpiryInterval
}

// windowStallTime is how long an account may hold its maximum number of permits without using any
// before it is considered stalled. This happens, for example, if the provider accepts no
// connections.
const windowStallTime = 20 * time.Millisecond

// expectsPermitSoon reports whether the attempt is likely to get a permit soon, because its
// account has room for more permits or is using them up. Only such attempts may delay new
// notifications, so that one stalled account does not slow down the whole API.
func (w *work) expectsPermitSoon() bool {
	a := w.account
	return len(a.permitWindow) < cap(a.permitWindow) || time.Now().UnixNano()-a.lastWindowExit.Load() < int64(windowStallTime)
}
