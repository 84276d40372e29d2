package coord

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Claim manages the claim of one delivery attempt. It must not be copied after first use.
type Claim struct {
	client   *Client
	id       claims.Claim
	delivery notifier.DeliveryID
	// sharedKey is id.Key without the isolation.
	sharedKey string
	isolation Isolation
	// route identifies the tombstone shared by all hops of a claim_first route. FindOtherHop sets it.
	route    claims.Claim
	validity *atomic.Pointer[clock.Period]
	// lifetime is the period within which the attempt's claim and tombstones must end. See MaxTTL.
	lifetime clock.Period
	// maxExpiry is the latest time, in Unix nanoseconds, at which the claim may still exist.
	maxExpiry atomic.Int64
	// acquiredAhead is true if the next Acquire has already succeeded. See ahead.go.
	acquiredAhead bool
}

// NewClaim returns the claim for a leased delivery, without acquiring it. validity points
// to the period of the attempt's current lease or permit, which limits call timeouts.
func (c *Client) NewClaim(l *ledger.Leased, owner ledger.Owner, validity *atomic.Pointer[clock.Period]) Claim {
	isolation, key := c.isolation(), notifier.ClaimKey(l.EffectKey, l.ID, l.RedriveOf)
	return Claim{
		client: c, delivery: l.ID, validity: validity, sharedKey: key, isolation: isolation,
		id:       claims.Claim{Key: isolation.key(key), Fence: l.Fence, Owner: string(owner)},
		lifetime: clock.Period{Start: validity.Load().Start, Length: MaxTTL(l.ExpiresAt, l.Terms.Tombstone, l.LeasedAt)},
	}
}

// limitTTL shortens ttl so that a claim or tombstone ends before its idempotency key can be reused.
func (c *Claim) limitTTL(ttl time.Duration) time.Duration {
	return min(ttl, max(c.lifetime.Remaining(clock.Read()), minTTL))
}

// Acquire tries to acquire the claim. An earlier attempt in this process may still hold the claim
// because its release or tombstone write failed. In that case Acquire repeats the failed write
// and then tries once more.
func (c *Claim) Acquire(ctx context.Context, ttl time.Duration) (claims.Answer, error) {
	if c.acquiredAhead {
		c.acquiredAhead = false
		return claims.Answer{Status: claims.StatusGranted}, nil
	}
	ans, err := c.acquireOnce(ctx, ttl)
	if err == nil && ans.Status == claims.StatusHeld &&
		c.client.retryWrite(ctx, claims.Claim{Key: c.id.Key, Fence: ans.Fence, Owner: ans.By}) {
		return c.acquireOnce(ctx, ttl)
	}
	return ans, err
}

func (c *Claim) acquireOnce(ctx context.Context, ttl time.Duration) (claims.Answer, error) {
	ctx, cancel := c.client.withLeaseTimeout(ctx, decisionTimeout, c.validity)
	defer cancel()
	ans, err := c.client.claims.Acquire(ctx, c.id, c.limitTTL(ttl))
	c.extendMaxExpiry(ttl)
	if err == nil && c.isolation.Pause != "" {
		ans, err = c.yieldToShared(ctx, ans)
	}
	c.client.recordResult(err)
	return ans, err
}

// Renew extends the claim and reports whether this attempt still holds it. If the store
// is unavailable, Renew returns true.
func (c *Claim) Renew(ctx context.Context, ttl time.Duration) bool {
	ctx, cancel := c.client.withLeaseTimeout(ctx, bestEffortTimeout, c.validity)
	defer cancel()
	defer c.extendMaxExpiry(ttl)
	held, err := c.client.claims.Renew(ctx, c.id, c.limitTTL(ttl))
	c.client.recordBestEffort("failed to renew claim", c.delivery, err)
	return held || err != nil
}

// Release frees the claim for the next attempt. A failure is retried in the background.
func (c *Claim) Release(ctx context.Context) {
	ctx, cancel := c.client.withLeaseTimeout(ctx, bestEffortTimeout, c.validity)
	defer cancel()
	err := c.client.claims.Release(ctx, c.id)
	c.client.recordBestEffort("failed to release claim", c.delivery, err)
	if err != nil {
		c.ReleaseLater()
	}
}

// ReleaseHolder frees the claim of the earlier attempt that Acquire reported as its holder. The caller must have proof
// that the holder has ended and sent nothing.
func (c *Claim) ReleaseHolder(ctx context.Context, holder *claims.Answer) {
	ctx, cancel := c.client.withLeaseTimeout(ctx, bestEffortTimeout, c.validity)
	defer cancel()
	err := c.client.claims.Release(ctx, claims.Claim{Key: c.id.Key, Fence: holder.Fence, Owner: holder.By})
	c.client.recordBestEffort("failed to release claim", c.delivery, err)
}

// ReleaseLater queues the claim for release when the store is available again.
func (c *Claim) ReleaseLater() {
	c.client.pending.add(c.id, "", time.Until(time.Unix(0, c.maxExpiry.Load())))
}

// WriteTombstone replaces the claim with a record that the message may have been sent.
// A failure is retried in the background.
func (c *Claim) WriteTombstone(ctx context.Context, o notifier.Outcome, ttl time.Duration) {
	// Write the route's tombstone first. If the process crashes in between, the claim still blocks this hop.
	c.WriteRouteTombstone(ctx, o, ttl)
	c.writeOrQueueTombstone(ctx, c.id, o, ttl)
}

func (c *Claim) writeOrQueueTombstone(ctx context.Context, id claims.Claim, o notifier.Outcome, ttl time.Duration) {
	ctx, cancel := c.client.withLeaseTimeout(ctx, bestEffortTimeout, c.validity)
	defer cancel()
	err := c.client.claims.WriteTombstone(ctx, id, o.String(), c.limitTTL(ttl))
	c.client.recordBestEffort("failed to write tombstone", c.delivery, err)
	if err != nil {
		c.client.pending.add(id, o.String(), c.limitTTL(ttl))
	}
}

// extendMaxExpiry records that the claim may exist for another ttl. It also runs after a
// failed call, because the store may have executed a command whose response was lost.
func (c *Claim) extendMaxExpiry(ttl time.Duration) {
	for expiry := time.Now().Add(ttl).UnixNano(); ; {
		old := c.maxExpiry.Load()
		if old >= expiry || c.maxExpiry.CompareAndSwap(old, expiry) {
			return
		}
	}
}

// WriteSweptTombstone writes an "unknown" tombstone for a delivery whose worker never
// reported an outcome.
func (c *Client) WriteSweptTombstone(ctx context.Context, s *ledger.Swept, owner ledger.Owner) {
	id := claims.Claim{Key: notifier.ClaimKey(s.EffectKey, s.ID, s.RedriveOf), Fence: s.Fence, Owner: string(owner)}
	c.writeUnknownTombstone(ctx, id, s.Tombstone)
}

// writeUnknownTombstone writes an "unknown" tombstone. During an outage it only queues the write, to avoid slowing down
// the sweep. The worker's own claim blocks duplicates in the meantime.
func (c *Client) writeUnknownTombstone(ctx context.Context, id claims.Claim, ttl time.Duration) {
	id.Key = c.isolation().key(id.Key)
	c.pending.add(id, notifier.OutcomeUnknown.String(), ttl)
	if !c.down.Load() {
		c.retryWrite(ctx, id)
	}
}
