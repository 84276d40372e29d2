package delivery

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// stopIfAlreadySent checks, before a send_first retry, whether an earlier attempt with an unknown
// outcome was in fact sent. It looks for a receipt and, if the policy allows, queries the
// provider. It returns true if it ended the delivery as sent, or postponed it to query the
// provider again. If nothing is found or the check fails, the retry goes ahead.
func (w *work) stopIfAlreadySent(ctx context.Context) bool {
	e, l := w.e, w.lease
	if l.Maybe == 0 {
		return false
	}
	if e.receipts.Exist(ctx, &l.Delivery) {
		w.writeTombstone(ctx, notifier.OutcomeSent)
		w.finish(ledger.Completion{State: notifier.StateSent})
		return true
	}
	lookUp := e.lookups.BeforeRetry
	if w.heldFor > 0 {
		lookUp = e.lookups.WhileHeld
	}
	// Leave half of the remaining lease for the send itself.
	switch found := lookUp(ctx, l, w.timeLeft()/2); {
	case found.Sent:
		w.writeTombstone(ctx, notifier.OutcomeSent)
		// Store the evidence first, because it explains why the delivery counts as sent.
		writeCtx, cancel := store.WriteContext()
		defer cancel()
		e.lookups.SaveResult(writeCtx, l.LeaseID(), found)
		w.finish(ledger.Completion{State: notifier.StateSent})
		return true
	case found.AskAgain > 0:
		// Wait at most half the time until expiry, so that the retry can still be sent.
		w.claim.Release(ctx)
		w.requeue(ledger.Return{Reason: notifier.ReasonBackoff, After: min(found.AskAgain, l.ExpiresAt.Sub(e.ledger.Clock.Now())/2)})
		return true
	}
	return false
}

// stopIfSuperseded stops a redrive or a hop if the original delivery or another hop has reached
// the recipient, or if a resumed hop could be a duplicate. When it returns true, the claim, cap units
// and lease are released.
func (w *work) stopIfSuperseded(ctx context.Context) bool {
	l := w.lease
	// Several hops of a send_first route can be active at once. When one is sent, the others are ended, but a crash can
	// delay that.
	hasRivals := l.Order == notifier.OrderSendFirst && (l.Terms.Hop > 1 || l.Terms.Hop == 1 && l.Fence > 1)
	if !hasRivals && l.RedriveOf == (notifier.DeliveryID{}) {
		return false
	}
	all := w.readDeliveries(ctx)
	if all == nil {
		w.releaseCapsAndClaim(ctx)
		w.requeue(ledger.Return{Reason: notifier.ReasonLedgerError, After: time.Second})
		return true
	}
	if !reach.Superseded(l.Order, all, int(l.ID.Ordinal)) && !w.resumeUnsafe(all) {
		return false
	}
	w.releaseCapsAndClaim(ctx)
	w.finish(ledger.Completion{State: notifier.StateSuppressed, Reason: notifier.ReasonGaveUp})
	return true
}

// readDeliveries returns all deliveries of the attempt's notification. If it returns nil, the ledger is unavailable and
// the caller must requeue the delivery.
func (w *work) readDeliveries(ctx context.Context) []notifier.DeliveryState {
	ctx, cancel := context.WithTimeout(ctx, min(store.Timeout, w.timeLeft()/2))
	defer cancel()
	n, err := w.e.ledger.Notification(ctx, w.lease.Tenant, w.lease.ID.Notification)
	w.e.health.Failures.Record(store.OpNotification, err)
	if err != nil {
		w.e.log.Warn("delivery postponed: cannot read its notification", "delivery", w.lease.ID.String(), "err", err)
		return nil
	}
	return n.Deliveries
}
