package coord

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/internal/engine/clock"
)

var errRebuilding = errors.New("frequency caps are being rebuilt from the ledger")

// CapUnits counts one delivery attempt against its frequency caps. The attempt spends one
// unit (one message's worth) of every cap that applies, or none if any cap is full.
type CapUnits struct {
	client   *Client
	lease    *notifier.Leased
	validity *atomic.Pointer[clock.Period]
	caps     []caps.Cap
	// bypassed is true if the attempt proceeds although the caps could not be checked.
	bypassed bool
	// rebuilds is how many rebuilds of the frequency caps had started when this attempt was counted. Recount uses it to
	// detect a later rebuild.
	rebuilds int64
}

// NewCapUnits prepares to count a leased delivery against its frequency caps, but counts nothing
// yet. validity points to the period of the attempt's lease or permit, which limits call
// timeouts.
func (c *Client) NewCapUnits(l *notifier.Leased, validity *atomic.Pointer[clock.Period]) CapUnits {
	u := CapUnits{client: c, lease: l, validity: validity}
	for _, limit := range l.Terms.Caps {
		u.caps = append(u.caps, toCap(limit))
	}
	return u
}

func toCap(c notifier.Cap) caps.Cap {
	return caps.Cap{Name: c.Name, Key: c.Key, Slot: c.Slot, Limit: c.Limit, Window: c.Window}
}

// unitID returns the ID under which the frequency caps count this send. The ID changes only after
// an attempt that may have reached the recipient, so retrying an unsent message does not count
// twice.
func (u *CapUnits) unitID() string { return u.lease.CapUnit(u.lease.Maybe + 1) }

func (u *CapUnits) holderID() string { return u.lease.ID.String() }

// Spend counts the attempt against all of its frequency caps, provided that every cap has room.
// It returns an error if the store is unavailable or the counts are being rebuilt.
func (u *CapUnits) Spend(ctx context.Context) (caps.Decision, error) {
	c := u.client
	switch {
	case len(u.caps) == 0:
		return caps.Decision{Granted: true}, nil
	case c.rebuilding.Load():
		return caps.Decision{}, errRebuilding
	}
	u.rebuilds = c.rebuilds.Load()
	ctx, cancel := c.withLeaseTimeout(ctx, decisionTimeout, u.validity)
	defer cancel()
	if u.lease.Fence > 1 {
		// This message may already be counted because of an earlier attempt that sent nothing. A
		// rebuild of the caps adds such entries without checking the limit, so remove the entry
		// to force a new check.
		c.recordResult(c.caps.Refund(ctx, u.unitID(), u.holderID(), u.caps))
	}
	decision, err := c.caps.Spend(ctx, u.unitID(), u.holderID(), u.caps)
	c.recordResult(err)
	return decision, err
}

// Bypass records that the message will be sent although its frequency caps could not be checked.
// If spendErr shows that the counts are being rebuilt, the message is counted now, ignoring the
// limits. If the store is unavailable, the message is counted later from the ledger.
func (u *CapUnits) Bypass(ctx context.Context, spendErr error) {
	u.bypassed, u.rebuilds = true, u.client.rebuilds.Load()
	if errors.Is(spendErr, errRebuilding) {
		u.forceCount(ctx)
	}
}

// Recount makes sure that the frequency caps still include this attempt if a rebuild of their
// counts has started in the meantime. Call it after the attempt's permit is committed. A rebuild
// counts the permits in the ledger, so it may have missed one that was not yet committed.
func (u *CapUnits) Recount(ctx context.Context) {
	if len(u.caps) > 0 && u.rebuilds != u.client.rebuilds.Load() {
		u.forceCount(ctx)
	}
}

// forceCount counts the attempt against its frequency caps, even if that exceeds their limits.
func (u *CapUnits) forceCount(ctx context.Context) {
	ctx, cancel := u.client.withLeaseTimeout(ctx, bestEffortTimeout, u.validity)
	defer cancel()
	now := time.Now()
	for _, c := range u.caps {
		err := u.client.caps.Fill(ctx, c, u.unitID(), u.holderID(), now)
		if u.client.recordBestEffort("failed to update frequency caps", u.lease.ID, err); err != nil {
			return // the rebuild after the outage counts the units
		}
	}
}

// Refund removes an attempt that provably sent nothing from the frequency cap counts.
//
// A claim_first attempt that has lost its claim gets no refund. A newer attempt shares the same
// entry in the counts and may be sending the message.
func (u *CapUnits) Refund(ctx context.Context, claim *Claim) {
	if len(u.caps) == 0 || u.bypassed {
		return
	}
	c := u.client
	ctx, cancel := c.withLeaseTimeout(ctx, bestEffortTimeout, u.validity)
	defer cancel()
	if u.lease.Order == notifier.OrderClaimFirst {
		if held, err := c.claims.Renew(ctx, claim.id, time.Second); err != nil || !held {
			return
		}
	}
	// If the refund fails, the units stay spent until the cap's window has passed. The
	// recipient may then get fewer messages than allowed, but never more.
	c.recordBestEffort("failed to refund frequency caps", u.lease.ID, c.caps.Refund(ctx, u.unitID(), u.holderID(), u.caps))
}
