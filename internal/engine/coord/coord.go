// Package coord manages the engine's use of the coordination store, which is Redis when
// several nodes run and process memory otherwise. The store holds three things:
//
//   - Claims: expiring locks that stop two workers from sending the same message at once.
//   - Tombstones: records that replace a claim once the message may have been sent.
//   - Frequency caps: limits on the number of messages per recipient, address, country or tenant.
//
// The store is advisory. It can veto an attempt, but only the ledger authorizes one. Calls
// therefore have short timeouts, failed claim writes are retried in the background, and
// lost cap counts are rebuilt from the ledger.
package coord

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/engine/clock"
)

// Claims stores claims and tombstones. See package claims for the methods.
type Claims interface {
	Acquire(ctx context.Context, c claims.Claim, ttl time.Duration) (claims.Answer, error)
	Renew(ctx context.Context, c claims.Claim, ttl time.Duration) (bool, error)
	Release(ctx context.Context, c claims.Claim) error
	Settle(ctx context.Context, c claims.Claim, outcome string, ttl time.Duration) error
}

// Caps counts messages against frequency caps. See package caps for the methods.
type Caps interface {
	Spend(ctx context.Context, unit, holder string, of []caps.Cap) (caps.Decision, error)
	Refund(ctx context.Context, unit, holder string, of []caps.Cap) error
	Fill(ctx context.Context, c caps.Cap, unit, holder string, at time.Time) error
}

const (
	// decisionTimeout limits a call whose result decides whether an attempt proceeds.
	// The Redis client's own timeout is shorter and normally fires first.
	decisionTimeout = 3 * time.Second
	// bestEffortTimeout limits store calls that are allowed to fail, such as releasing a claim.
	// It is short, so that an unresponsive store does not delay writing outcomes to the ledger.
	bestEffortTimeout = 500 * time.Millisecond
	// outageTimeout limits every call while the store is known to be unavailable.
	outageTimeout = 250 * time.Millisecond
	// One call may use at most 1/leaseDivisor of the remaining lease, which leaves time to send
	// the message. The timeout is never below minTimeout, because even a healthy store can take
	// that long.
	leaseDivisor = 4
	minTimeout   = 100 * time.Millisecond
)

// Client calls the coordination store and tracks its availability.
type Client struct {
	// ApprovedAt returns when an operator last resumed the type of a cap that pauses. Set it before using such a cap.
	ApprovedAt func(*notifier.Cap) time.Time

	claims Claims
	caps   Caps
	log    *slog.Logger
	// inProcess is true if the store is in this process, where calls need no timeout.
	inProcess bool
	// monitored is true if a Monitor rebuilds the caps after an outage.
	monitored  bool
	pending    pendingWrites
	deadlines  clock.Deadlines
	tenantCaps usedCounters

	// down is true if the most recent call failed.
	down atomic.Bool
	// outageStart is when the store became unavailable, in Unix nanoseconds. It is reset to 0
	// when the frequency caps start being rebuilt to include the messages sent since then.
	outageStart atomic.Int64
	// rejecting is true while the store is reachable but rejects some commands.
	rejecting atomic.Bool
	// rebuilding is true while the cap counts are incomplete and would allow too many messages.
	rebuilding atomic.Bool
	// rebuilds is the number of cap rebuilds started so far.
	rebuilds atomic.Int64
}

// NewClient returns a Client. inProcess is true if claims and caps are in process memory.
func NewClient(claims Claims, caps Caps, inProcess bool, log *slog.Logger) *Client {
	return &Client{claims: claims, caps: caps, inProcess: inProcess, log: log}
}

// OutageDuration returns the time since the store became unavailable. It returns 0 once
// the store is back and the cap rebuild has started.
func (c *Client) OutageDuration() time.Duration {
	start := c.outageStart.Load()
	if start == 0 {
		return 0
	}
	return time.Since(time.Unix(0, start))
}

// withLeaseTimeout returns the context for one call to the store. The timeout is at most d, and
// is shortened so that a slow store does not use up the attempt's lease. If the lease expired,
// the ledger would count the message as possibly sent.
func (c *Client) withLeaseTimeout(ctx context.Context, d time.Duration, validity *atomic.Pointer[clock.Period]) (context.Context, context.CancelFunc) {
	if c.inProcess {
		return ctx, func() {}
	}
	return c.withTimeout(ctx, min(d, max(validity.Load().Remaining(clock.Read())/leaseDivisor, minTimeout)))
}

// withTimeout returns the context for one call to the store.
func (c *Client) withTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if c.inProcess {
		return ctx, func() {}
	}
	if c.down.Load() {
		d = min(d, outageTimeout)
	}
	// Nearly all calls use one of these two timeouts and a context that cannot be cancelled, so they can share timers.
	if ctx == context.Background() && (d == decisionTimeout || d == bestEffortTimeout) {
		return c.deadlines.WithTimeout(ctx, d), func() {}
	}
	return context.WithTimeout(ctx, d)
}

// recordResult updates the store's availability from the result of a call.
func (c *Client) recordResult(err error) {
	failed := err != nil
	if c.down.Load() == failed || !c.down.CompareAndSwap(!failed, failed) {
		return
	}
	switch {
	case failed:
		c.outageStart.CompareAndSwap(0, time.Now().UnixNano())
	case c.monitored:
		// The outage is over, but the caps do not include the messages sent during it.
		c.rebuilding.Store(true)
	}
}

// recordBestEffort records the result of a best-effort write and logs msg if it failed.
// Failures during a known outage are logged at debug level to avoid flooding the log.
func (c *Client) recordBestEffort(msg string, id notifier.DeliveryID, err error) {
	expected := c.down.Load() || c.rejecting.Load()
	c.recordResult(err)
	switch {
	case err == nil:
	case expected:
		c.log.Debug(msg, "delivery", id.String(), "err", err)
	default:
		c.log.Warn(msg, "delivery", id.String(), "err", err)
	}
}
