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

// aheadTimeout limits the delay that calling ahead adds while the store is unresponsive.
const aheadTimeout = 100 * time.Millisecond

// TimedClaim is a claim with the lifetime that its next call requests.
type TimedClaim struct {
	*Claim
	TTL time.Duration
}

// CallsAhead reports whether the methods that call ahead may be used. They need a Redis that is available.
func (c *Client) CallsAhead() bool {
	_, isRedis := c.claims.(*claims.Redis)
	return isRedis && !c.down.Load()
}

// AcquireAhead makes the call of [Claim.Acquire] for the claims that are free.
func (c *Client) AcquireAhead(all []TimedClaim) {
	for i, acquired := range c.tryClaims(all, (*claims.Redis).TryAcquire) {
		all[i].acquiredAhead = acquired
	}
}

// IsAcquiredAhead reports whether the next Acquire will succeed without a call.
func (c *Claim) IsAcquiredAhead() bool { return c.acquiredAhead }

// RenewAhead makes the call of [Claim.Renew]. The next Renew of each claim must request the same lifetime.
func (c *Client) RenewAhead(all []TimedClaim) {
	for i, renewed := range c.tryClaims(all, (*claims.Redis).TryRenew) {
		all[i].renewedAhead = renewed
	}
}

func (c *Client) tryClaims(all []TimedClaim, try func(*claims.Redis, context.Context, []claims.Timed) []bool) []bool {
	timed := make([]claims.Timed, len(all))
	for i, t := range all {
		timed[i] = claims.Timed{Claim: t.id, TTL: t.limitTTL(t.TTL)}
	}
	ctx, cancel := context.WithTimeout(context.Background(), aheadTimeout)
	defer cancel()
	succeeded := try(c.claims.(*claims.Redis), ctx, timed)
	for _, t := range all {
		t.extendMaxExpiry(t.TTL)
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
	ctx, cancel := context.WithTimeout(context.Background(), aheadTimeout)
	defer cancel()
	for i, granted := range store.TrySpend(ctx, sends) {
		u := tried[i]
		u.rebuilds = rebuilds
		u.spent = 1 // even a call without a response may have been executed, and must then be refunded
		u.spentAhead = granted
	}
}
