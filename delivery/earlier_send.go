package delivery

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/reach"
)

// stopIfAlreadySent checks, before a send_first retry, whether an earlier attempt with an unknown
// outcome was in fact sent. It looks for a receipt and, if the policy allows, queries the
// provider, which can postpone the retry once. If nothing is found or the check fails, the retry goes ahead.
func (at *attempt) stopIfAlreadySent(ctx context.Context) *stop {
	e, l := at.e, at.lease
	if l.Maybe == 0 {
		return nil
	}
	if e.receipts.Exist(ctx, &l.Delivery) {
		at.writeTombstone(ctx, notifier.OutcomeSent)
		return finishAs(notifier.StateSent, notifier.ReasonNone).with(keepClaim)
	}
	lookUp := e.lookups.BeforeRetry
	if at.heldFor > 0 {
		lookUp = e.lookups.WhileHeld
	}
	// Leave half of the remaining lease for the send itself.
	switch found := lookUp(ctx, l, at.timeLeft()/2); {
	case found.Sent:
		at.writeTombstone(ctx, notifier.OutcomeSent)
		// Store the evidence before the outcome, because it explains why the delivery counts as sent.
		writeCtx, cancel := store.WriteContext()
		defer cancel()
		e.lookups.SaveResult(writeCtx, l.LeaseID(), found)
		return finishAs(notifier.StateSent, notifier.ReasonNone).with(keepClaim)
	case found.AskAgain > 0:
		// Extend the backoff by at most half the time until expiry, so that the retry can still be sent.
		return requeueAfter(min(found.AskAgain, l.ExpiresAt.Sub(e.ledger.Clock.Now())/2), notifier.ReasonBackoff)
	}
	return nil
}

// stopIfOtherHopSent stops a claim_first route if a tombstone shows that another of its hops (channels) may have been
// sent. If the ledger has lost that record, this delivery ends as unknown.
func (at *attempt) stopIfOtherHopSent(ctx context.Context) *stop {
	if at.lease.Terms.Hop == 0 {
		return nil
	}
	var all []notifier.DeliveryState
	if at.lease.RedriveOf != (notifier.DeliveryID{}) {
		if all = at.readDeliveries(ctx); all == nil {
			return requeueForLedger()
		}
	}
	at.faultPoint(routeBefore)
	other, err := at.claim.FindOtherHop(ctx, &at.lease.Delivery, all)
	at.faultPoint(routeAfter)
	switch {
	case err != nil && !at.proceedsWithoutRedis():
		return at.requeueForRedis(err)
	case other == nil:
		return nil
	case all != nil && reach.Superseded(at.lease.Order, all, int(at.lease.ID.Ordinal)): // the ledger has the other hop
		return finishAs(notifier.StateSuppressed, notifier.ReasonGaveUp)
	}
	return afterRelease(func() *stop {
		if s := at.confirmLease(); s != nil {
			return s // the route may simply have moved on without this worker
		}
		at.recordDuplicate(other)
		at.e.log.Warn("route stopped by a tombstone; another hop's outcome was missing from the ledger", "delivery", at.lease.ID.String(),
			"hop", other.Fence, "outcome", other.Outcome, "age", other.Age)
		return finish(at.lostAttemptCompletion(other.Age))
	})
}

// stopIfSuperseded stops a redrive or a hop if the original delivery or another hop has reached
// the recipient, or if a resumed hop could be a duplicate.
func (at *attempt) stopIfSuperseded(ctx context.Context) *stop {
	l := at.lease
	// Several hops of a send_first route can be active at once. When one is sent, the others are ended, but a crash can
	// delay that.
	hasRivals := l.Order == notifier.OrderSendFirst && (l.Terms.Hop > 1 || l.Terms.Hop == 1 && l.Fence > 1)
	if !hasRivals && l.RedriveOf == (notifier.DeliveryID{}) {
		return nil
	}
	switch all := at.readDeliveries(ctx); {
	case all == nil:
		return requeueForLedger()
	case reach.Superseded(l.Order, all, int(l.ID.Ordinal)), at.resumeUnsafe(all):
		return finishAs(notifier.StateSuppressed, notifier.ReasonGaveUp)
	}
	return nil
}
