package delivery

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/engine/risk"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// leasedDelivery holds the facts about an attempt's delivery, such as its deadlines and earlier attempts. Its methods
// only read.
type leasedDelivery struct {
	e *Engine
	// account makes the call. If it is a backup that has borrowed the delivery, primary is the delivery's own account.
	// Otherwise primary is nil.
	account, primary *liveAccount
	// lease is the delivery as stored. called is the same, except that its lane names the account that makes the call.
	lease, called *ledger.Leased
	// initialLease is the period of the lease as first granted, measured in this process's time.
	initialLease clock.Period
	// validity is the period in which the attempt may send. It starts as initialLease and
	// is replaced by each renewal and by the permit.
	validity atomic.Pointer[clock.Period]
}

// timeLeft returns the time remaining on the attempt's lease or permit.
func (ld *leasedDelivery) timeLeft() time.Duration { return ld.validity.Load().Remaining(clock.Read()) }

// safetyMargin returns how much of a lease must remain when a request is sent, so that a
// scheduling delay does not push the request past the end of the lease.
func safetyMargin(lease time.Duration) time.Duration { return min(500*time.Millisecond, lease/8) }

// isExpired reports whether the delivery has expired. It compares durations since the start
// of the lease, so skew between the local and ledger clocks does not matter.
func (ld *leasedDelivery) isExpired(now clock.Reading) bool {
	return now.Sub(ld.initialLease.Start) >= ld.lease.ExpiresAt.Sub(ld.lease.LeasedAt)
}

// ledgerTime estimates the time on the ledger's clock at a local clock reading. The estimate may
// be slightly ahead of that clock but is never behind it, so a deadline that has passed is always
// noticed.
func (ld *leasedDelivery) ledgerTime(now clock.Reading) time.Time {
	return ld.lease.LeasedAt.Add(now.Sub(ld.initialLease.Start))
}

// quietDelay returns the time until the delivery's quiet hours end, or 0 outside them.
func (ld *leasedDelivery) quietDelay() time.Duration {
	quiet := &ld.lease.Terms.Quiet
	if quiet.IsZero() {
		return 0
	}
	now := clock.Later(ld.e.ledger.Clock.Now(), ld.lease.LeasedAt)
	return quiet.NextAllowed(now).Sub(now)
}

// dueSince returns the local time at which the delivery first became due.
func (ld *leasedDelivery) dueSince() time.Time {
	return ld.initialLease.Start.Time().Add(ld.lease.ScheduledAt().Sub(ld.lease.LeasedAt))
}

// timeLeftToRetry returns the time until the delivery's deadline or, if that is sooner, until a keyed resend becomes unsafe.
func (ld *leasedDelivery) timeLeftToRetry() time.Duration {
	now := ld.ledgerTime(clock.Read())
	left := ld.lease.Deadline().Sub(now)
	if awaitsKeyedResend(ld.lease) {
		left = min(left, keyDeadline(&ld.lease.Delivery, ld.account.channel).Sub(now))
	}
	return left
}

// timeLeftToSend returns the time until the delivery expires, misses its key window or enters quiet hours.
func (ld *leasedDelivery) timeLeftToSend() time.Duration {
	return untilQuietHours(ld.lease.Terms.Quiet, ld.ledgerTime(clock.Read()), ld.timeLeftToRetry())
}

// untilQuietHours returns the time until quiet hours begin, or limit if that is sooner. It looks only an hour ahead,
// which is as early as any rule releases a held retry.
func untilQuietHours(quiet notifier.QuietHours, now time.Time, limit time.Duration) time.Duration {
	for minutes := range 60 {
		t := now.Truncate(time.Minute).Add(time.Duration(minutes+1) * time.Minute)
		if quiet.NextAllowed(t).After(t) {
			return min(limit, t.Sub(now))
		}
	}
	return limit
}

// endedBy returns the limit that the delivery reaches if this attempt has an unknown outcome.
func (ld *leasedDelivery) endedBy() risk.Limit { return risk.EndedBy(&ld.lease.Delivery, ld.history()) }

// mayResend reports whether the delivery is retried after an unknown outcome on an account without a key window.
func (ld *leasedDelivery) mayResend() bool {
	return !risk.HasOneAttempt(&ld.lease.Delivery) && ld.lease.Terms.Unknown != notifier.UnknownResendKeyed
}

// sentSinceDue reports whether this node has sent a message through the account since the delivery became due.
func (ld *leasedDelivery) sentSinceDue() bool {
	return ld.account.Health.LastSentAt().After(ld.dueSince())
}

func (ld *leasedDelivery) history() risk.History {
	return risk.History{Tries: ld.lease.Tries, Maybe: ld.lease.Maybe, Attempts: ld.readAttempts}
}

// attemptsReadLimit is how long after the start of a lease its attempts may be read. Probe candidates are assessed one
// after another, so a slow ledger would otherwise use up their leases.
const attemptsReadLimit = 2 * time.Second

// readAttempts returns the delivery's recorded attempts, or nil if they cannot be read in time.
func (ld *leasedDelivery) readAttempts() []notifier.AttemptView {
	return ld.readAttemptsWithin(min(attemptsReadLimit, ld.initialLease.Length/4) - clock.Read().Sub(ld.initialLease.Start))
}

// loadAttempts is like readAttempts, but works throughout the lease. Use it only where a slow read delays no other delivery.
func (ld *leasedDelivery) loadAttempts() []notifier.AttemptView {
	return ld.readAttemptsWithin(attemptsReadLimit)
}

// loadedHistory is like history, with loadAttempts.
func (ld *leasedDelivery) loadedHistory() risk.History {
	return risk.History{Tries: ld.lease.Tries, Maybe: ld.lease.Maybe, Attempts: ld.loadAttempts}
}

func (ld *leasedDelivery) readAttemptsWithin(timeout time.Duration) []notifier.AttemptView {
	if timeout <= 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, state, err := ld.e.ledger.LoadDelivery(ctx, ld.lease.ID)
	if err != nil {
		ld.e.log.Warn("failed to read attempts before retry", "delivery", ld.lease.ID.String(), "err", err)
		return nil
	}
	return state.Attempts
}

// wasCall reports whether an attempt that ended for reason r has a result from the provider or the network.
func wasCall(r notifier.Reason) bool {
	return !slices.Contains([]notifier.Reason{notifier.ReasonGate, notifier.ReasonLiveCheck, notifier.ReasonRetryCounter, notifier.ReasonDrain,
		notifier.ReasonClaimHeld, notifier.ReasonLeaseLapsed, notifier.ReasonLedgerRewound}, r)
}

// readDeliveries returns all deliveries of the attempt's notification. If it returns nil, the ledger is unavailable and
// the caller must requeue the delivery.
func (ld *leasedDelivery) readDeliveries(ctx context.Context) []notifier.DeliveryState {
	ctx, cancel := context.WithTimeout(ctx, min(store.Timeout, ld.timeLeft()/2))
	defer cancel()
	n, err := ld.e.ledger.Notification(ctx, ld.lease.Tenant, ld.lease.ID.Notification)
	ld.e.health.Failures.Record(store.OpNotification, err)
	if err != nil {
		ld.e.log.Warn("delivery postponed: cannot read its notification", "delivery", ld.lease.ID.String(), "err", err)
		return nil
	}
	return n.Deliveries
}
