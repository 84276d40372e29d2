package coord

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
)

// After a rewind, tombstones can expire before an operator resumes sending. A held delivery therefore reads its
// tombstone during the pause. It ignores its route's tombstone, because ending this hop as unknown would prevent
// reconciliation from recording the hop that was sent.
//
// A tombstone cannot prevent the duplicate of:
//
//   - A message with "redis_down: proceed", if Redis is unavailable during either send.
//   - A send_first message whose attempt had an unknown outcome.
//   - A message whose node crashed during the attempt, if the ledger is restored before the permit expires.
//
// Some deliveries read their tombstones only when they would be sent, after the resume, and so need them to last until
// then: a send that was in flight when the pause began, a fallback that the restored ledger has not started, a delivery
// that also waits for a retry, another pause or its account, and any delivery of a ledger that dates from the pause
// after an earlier restore.
//
// A tombstone can also cause a loss: a claim_first delivery whose attempt had an unknown outcome stays unknown, and a
// failure receipt that the ledger lost starts no fallback.

// minLookupRetryDelay is the shortest time between the failed lookups of one delivery.
const minLookupRetryDelay = 30 * time.Second

// lookupsPerTombstone gives one lookup a minute during the default tombstone period.
const lookupsPerTombstone = 15

// FindLostOutcome returns the tombstone that ends a delivery held by a rewind's pause, or nil. pauseAge is the time
// since that pause began. It writes nothing to the store.
//
// If the lookup fails, ok is false and the failure is logged. The store is not marked as unavailable, because that
// would postpone deliveries that the pause does not hold.
func (c *Claim) FindLostOutcome(ctx context.Context, order notifier.Order, pauseAge time.Duration) (tombstone *claims.Answer, ok bool) {
	timeout := decisionTimeout
	if c.client.down.Load() {
		// A full Redis and a cluster's other shards still respond, so try, but free the account's slot soon.
		timeout = bestEffortTimeout
	}
	ctx, cancel := c.client.withLeaseTimeout(ctx, timeout, c.validity)
	defer cancel()
	ans, err := c.client.claims.Tombstone(ctx, c.sharedKey)
	if err != nil {
		if isWarningDue(&c.client.failedLookupLoggedAt) {
			c.client.log.Warn("failed to read the tombstone of a held delivery; will retry", "delivery", c.delivery.String(), "err", err)
		}
		return nil, false
	}
	if !endsHeldDelivery(&ans, order, pauseAge) {
		return nil, true
	}
	return &ans, true
}

// endsHeldDelivery reports whether ans is an outcome that the ledger lost in the rewind whose pause began pauseAge ago.
// It compares ages, so the clocks of the store and the ledger need not agree.
func endsHeldDelivery(ans *claims.Answer, order notifier.Order, pauseAge time.Duration) bool {
	if ans.Status != claims.StatusDone {
		return false
	}
	if ans.Age < pauseAge {
		return false // a staging copy of the ledger that shares the store may have written it
	}
	// An unknown outcome is final only under claim_first.
	return order == notifier.OrderClaimFirst || ans.Outcome == notifier.OutcomeSent.String()
}

// LookupRetryDelay returns how long a held delivery waits after FindLostOutcome has failed. The delay grows with the
// pause, because each retry costs two ledger writes, but stays short while a tombstone of the given period can exist.
func LookupRetryDelay(pauseAge, tombstone time.Duration) time.Duration {
	delay := pauseAge / 2
	if pauseAge < tombstone {
		delay = min(delay, tombstone/lookupsPerTombstone)
	}
	return max(delay, minLookupRetryDelay)
}
