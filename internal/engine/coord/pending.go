package coord

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/engine/clock"
)

const (
	// maxPendingWrites limits the retry queue to a few megabytes.
	maxPendingWrites = 20_000
	retryInterval    = time.Second
)

// pendingWrites holds failed claim releases and tombstone writes for retry. If the queue
// overflows or the process exits, writes are lost. The delivery's next attempt then releases the
// claim if the ledger shows that its holder sent nothing, and otherwise waits for it to expire.
type pendingWrites struct {
	mu     sync.Mutex
	writes map[claims.Claim]pendingWrite
}

type pendingWrite struct {
	// outcome is the outcome to store in a tombstone, or "" to release the claim.
	outcome string
	// expires is when the claim or tombstone would expire, making the write unnecessary.
	expires time.Time
}

// add queues a tombstone write for retry, or a release of the claim if outcome is empty. A
// tombstone that is already queued for the claim takes precedence over a release.
func (p *pendingWrites) add(id claims.Claim, outcome string, ttl time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	old, queued := p.writes[id]
	switch {
	case queued && old.outcome != "" && outcome == "":
		return
	case !queued && len(p.writes) >= maxPendingWrites:
		return
	case p.writes == nil:
		p.writes = map[claims.Claim]pendingWrite{}
	}
	p.writes[id] = pendingWrite{outcome, time.Now().Add(ttl)}
}

func (p *pendingWrites) find(id claims.Claim) (pendingWrite, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w, ok := p.writes[id]
	return w, ok
}

// pruneAndListClaims drops expired writes and returns the claims of the writes that remain.
func (p *pendingWrites) pruneAndListClaims() []claims.Claim {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(p.writes, func(_ claims.Claim, w pendingWrite) bool { return !w.expires.After(now) })
	return slices.Collect(maps.Keys(p.writes))
}

// remove deletes a completed write, unless a newer one has replaced it.
func (p *pendingWrites) remove(id claims.Claim, done pendingWrite) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.writes[id] == done {
		delete(p.writes, id)
	}
}

// retryWrite retries a claim's queued write. It returns false if no write is queued or the
// retry fails.
func (c *Client) retryWrite(ctx context.Context, id claims.Claim) bool {
	w, ok := c.pending.find(id)
	if !ok {
		return false
	}
	ctx, cancel := c.withTimeout(ctx, bestEffortTimeout)
	defer cancel()
	var err error
	if ttl := time.Until(w.expires); w.outcome == "" {
		err = c.claims.Release(ctx, id)
	} else if ttl > 0 {
		err = c.claims.WriteTombstone(ctx, id, w.outcome, ttl)
	}
	if !isLate(err) {
		c.recordResult(err)
	}
	if err == nil {
		c.pending.remove(id, w)
	}
	return err == nil
}

// Run retries failed writes every second, and one last time when ctx is done. Each round
// stops at the first failure.
func (c *Client) Run(ctx context.Context) {
	for tick, running := time.Tick(retryInterval), true; running; {
		running = clock.Wait(ctx, tick)
		for _, id := range c.pending.pruneAndListClaims() {
			c.retryWrite(context.WithoutCancel(ctx), id)
			if _, failed := c.pending.find(id); failed {
				break
			}
		}
	}
}
