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
	"errors"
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
	WriteTombstone(ctx context.Context, c claims.Claim, outcome string, ttl time.Duration) error
	Tombstone(ctx context.Context, key string) (claims.Answer, error)
}

// Caps counts messages against frequency caps. See package caps for the methods.
type Caps interface {
	Spend(ctx context.Context, unit, holder string, of []caps.Cap) (caps.Decision, error)
	Refund(ctx context.Context, unit, holder string, of []caps.Cap) error
	Fill(ctx context.Context, c caps.Cap, unit, holder string, at time.Time) error
	Usage(ctx context.Context, of []caps.Cap) ([]caps.Usage, error)
}

const (
	// decisionTimeout limits a call whose result decides whether an attempt proceeds.
	// The Redis client's own timeout is shorter and normally fires first.
	decisionTimeout = 3 * time.Second
	// bestEffortTimeout limits store calls that are allowed to fail, such as releasing a claim.
	// It is short, so that an unresponsive store does not delay writing outcomes to the ledger.
	bestEffortTimeout = 500 * time.Millisecond
	// warningInterval is the minimum time between warnings about a failure that can affect every delivery.
	warningInterval = time.Minute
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
	// Isolation, if set, returns the ledger's current isolation.
	Isolation func() Isolation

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
	local      localCaps

	// lateWriteLoggedAt is the time of the last warning about a late write, in Unix nanoseconds.
	lateWriteLoggedAt atomic.Int64
	// failedLookupLoggedAt is the time of the last warning about a failed tombstone lookup, in Unix nanoseconds.
	failedLookupLoggedAt atomic.Int64
	// down is true from a failed call until the next successful health check or, without a Monitor, the next successful call.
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
	// countedIsolation is the Isolation.Pause for which the caps were last complete.
	countedIsolation atomic.Value
	// aheadResumesAt is nil until a call ahead has timed out.
	aheadResumesAt atomic.Pointer[time.Time]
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
	// Nearly all calls use one of these two timeouts and a context that cannot be cancelled, so they can share timers.
	if ctx == context.Background() && (d == decisionTimeout || d == bestEffortTimeout) {
		return c.deadlines.WithTimeout(ctx, d), func() {}
	}
	return context.WithTimeout(ctx, d)
}

// recordResult updates the store's availability from the result of a call. A success does not end the outage of a
// monitored store, because reads and deletions still succeed on a full Redis. See recordHealthCheck.
func (c *Client) recordResult(err error) {
	switch {
	case err != nil:
		c.outageStart.CompareAndSwap(0, time.Now().UnixNano())
		c.down.Store(true)
	case !c.monitored && c.down.Load():
		c.down.Store(false)
	}
}

// recordHealthCheck updates the store's availability from the result of the Monitor's test write.
func (c *Client) recordHealthCheck(err error) {
	c.recordResult(err)
	if err == nil && c.down.Load() {
		// The outage is over, but the caps do not include the messages that any node sent during it.
		c.rebuilding.Store(true)
		c.down.Store(false)
	}
}

// countsIncomplete reports whether the store's cap counts may lack some sends.
func (c *Client) countsIncomplete() bool {
	return c.monitored && c.down.Load() || c.rebuilding.Load() || c.lacksIsolatedCounts()
}

// isLate reports whether a call timed out. For a best-effort write, that is no sign of an outage, because a busy node
// or one slow disk write can exceed its short timeout.
func isLate(err error) bool { return errors.Is(err, context.DeadlineExceeded) }

// recordBestEffort records the result of a best-effort write and logs msg if it failed.
// Repeated failures are logged at debug level to avoid flooding the log.
func (c *Client) recordBestEffort(msg string, id notifier.DeliveryID, err error) {
	repeated := c.down.Load() || c.rejecting.Load()
	if isLate(err) {
		repeated = repeated || !isWarningDue(&c.lateWriteLoggedAt)
	} else {
		c.recordResult(err)
	}
	switch {
	case err == nil:
	case repeated:
		c.log.Debug(msg, "delivery", id.String(), "err", err)
	default:
		c.log.Warn(msg, "delivery", id.String(), "err", err)
	}
}

// isWarningDue returns true at most once per warningInterval, and then stores the time in loggedAt.
func isWarningDue(loggedAt *atomic.Int64) bool {
	now := time.Now().UnixNano()
	last := loggedAt.Load()
	return now-last >= int64(warningInterval) && loggedAt.CompareAndSwap(last, now)
}
