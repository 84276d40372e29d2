package coord

import (
	"context"
	"time"

	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
)

// The methods in this file make the next call of many attempts at once. They record only successes, which the attempt's
// own method then returns without a call. Every call is idempotent, so that method repeats the others, and handles their
// denials and errors.

const (
	// aheadTimeout limits the delay that calling ahead adds while the store is unresponsive.
	aheadTimeout = 100 * time.Millisecond
	// aheadBackoff keeps a store that is always slower than aheadTimeout from getting each call twice.
	aheadBackoff = 10 * time.Second
)

// TimedClaim is a claim with the lifetime that its next call requests.
type TimedClaim struct {
	*Claim
	TTL time.Duration
}

// CallsAhead reports whether the methods that call ahead may be used. They need a Redis that is available and fast.
func (c *Client) CallsAhead() bool {
	_, isRedis := c.claims.(*claims.Redis)
	resumesAt := c.aheadResumesAt.Load()
	isShared := c.isolation().Pause == ""
	return isRedis && isShared && !c.down.Load() && (resumesAt == nil || !time.Now().Before(*resumesAt))
}

// AcquireAhead makes the call of [Claim.Acquire] for the claims that are free.
func (c *Client) AcquireAhead(all []TimedClaim) {
	timed := make([]claims.Timed, len(all))
	for i, t := range all {
		timed[i] = claims.Timed{Claim: t.id, TTL: t.limitTTL(t.TTL)}
	}
	store := c.claims.(*claims.Redis)
	for i, acquired := range c.callAhead(func(ctx context.Context) []bool { return store.TryAcquire(ctx, timed) }) {
		all[i].acquiredAhead = acquired
		all[i].extendMaxExpiry(all[i].TTL)
	}
}

// IsAcquiredAhead reports whether the next Acquire will succeed without a call.
func (c *Claim) IsAcquiredAhead() bool { return c.acquiredAhead }

// callAhead runs call with a timeout. If that expires, attempts make their own calls for aheadBackoff.
func (c *Client) callAhead(call func(context.Context) []bool) []bool {
	ctx, cancel := context.WithTimeout(context.Background(), aheadTimeout)
	defer cancel()
	began := time.Now()
	succeeded := call(ctx)
	if time.Since(began) >= aheadTimeout {
		c.aheadResumesAt.Store(new(time.Now().Add(aheadBackoff)))
	}
	return succeeded
}

// SpendAhead makes the call of [CapUnits.Spend] for the first attempts whose caps take exactly one.
func (c *Client) SpendAhead(all []*CapUnits) {
	store, isRedis := c.caps.(*caps.Redis)
	rebuilds := c.rebuilds.Load()
	if !isRedis || c.countsIncomplete() {
		return
	}
	tried, sends := make([]*CapUnits, 0, len(all)), make([]caps.Send, 0, len(all))
	for _, u := range all {
		u.groupCaps()
		if len(u.groups) == 1 && !u.groups[0].caps[0].Large {
			tried = append(tried, u)
			sends = append(sends, caps.Send{Unit: u.groups[0].unit, Holder: u.holderID(), Caps: u.groups[0].caps})
		}
	}
	for i, granted := range c.callAhead(func(ctx context.Context) []bool { return store.TrySpend(ctx, sends) }) {
		u := tried[i]
		u.rebuilds = rebuilds
		u.spent = 1 // even a call without a response may have been executed, and must then be refunded
		u.spentAhead = granted
	}
}
