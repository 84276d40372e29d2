package coord

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
)

// A delivery's tombstone covers one address on one channel. After the ledger is restored from a backup, a claim_first
// route could still send a different hop, so each hop also writes a tombstone for the whole route. That tombstone
// stores the hop's number as its fence. Its key derives from the idempotency key, which stays the same if the ledger
// loses the notification and the client retries.

// routeClaim identifies the route's tombstone. It is zero if d is not in a claim_first route.
func routeClaim(d *notifier.Delivery, hop int, owner notifier.Owner) claims.Claim {
	if hop == 0 || d.Order != notifier.OrderClaimFirst {
		return claims.Claim{}
	}
	return claims.Claim{Key: notifier.Child(d.Tenant, d.Key, "route"), Fence: int64(hop), Owner: string(owner)}
}

// FindOtherHop returns the route's tombstone if a different hop wrote it, and nil otherwise.
// The delivery must be a hop of a claim_first route.
func (c *Claim) FindOtherHop(ctx context.Context) (*claims.Answer, error) {
	ctx, cancel := c.client.withLeaseTimeout(ctx, decisionTimeout, c.validity)
	defer cancel()
	// The store has no read operation, so call Acquire. Any claim that this creates is too short to block anyone.
	ans, err := c.client.claims.Acquire(ctx, c.route, time.Millisecond)
	c.client.recordResult(err)
	if err != nil || ans.Status != claims.StatusDone || ans.Fence == c.route.Fence {
		return nil, err
	}
	return &ans, nil
}

// WriteRouteTombstone records that this hop may have been sent. It does nothing unless the
// delivery is in a claim_first route. A failure is retried in the background.
func (c *Claim) WriteRouteTombstone(ctx context.Context, o notifier.Outcome, ttl time.Duration) {
	if c.route.Key != "" {
		c.writeOrQueueTombstone(ctx, c.route, o, ttl)
	}
}

// WriteSweptRouteTombstone writes the route's tombstone for a claim_first hop whose worker never
// reported an outcome. d is the swept delivery.
func (c *Client) WriteSweptRouteTombstone(ctx context.Context, s *notifier.Swept, d *notifier.Delivery, owner notifier.Owner) {
	c.writeUnknownTombstone(ctx, routeClaim(d, s.Hop, owner), s.Tombstone)
}
