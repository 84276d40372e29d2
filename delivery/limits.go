package delivery

import (
	"cmp"
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/pace"
	"github.com/notifier/notifier/internal/engine/account/retrybudget"
)

// isBlocked reports whether a circuit breaker, throttling or a failover prevents this attempt's call.
func (at *attempt) isBlocked(now time.Time) bool {
	return at.probe.passedOver || at.visit.Deferred() || !at.account.MayCall(at.probe.granted, now) || at.primary != nil && at.isPaused(&at.called.Delivery)
}

func (at *attempt) requeueBlocked() *stop {
	reason, delay := at.blockedReason()
	if at.account.Receivers.RecordURLWait(&at.visit, at.lease) {
		at.e.stats.RecordBlockedByURL(at.lease)
	}
	return requeueAfter(delay, reason)
}

// blockedReason returns the reason and delay for requeuing a delivery that a circuit breaker or
// throttling has blocked. If only the destination server is blocked, the delivery waits until
// that server is next tested. If the whole account is blocked, the delay is zero, so that the
// delivery is sent as soon as the account recovers.
func (at *attempt) blockedReason() (reason notifier.Reason, delay time.Duration) {
	if at.visit.Deferred() {
		return at.account.Receivers.Deferral(&at.visit)
	}
	now := time.Now()
	if reason, _ := at.account.Health.BlockedBy(now); reason != notifier.ReasonNone && at.isBlocked(now) {
		return reason, 0
	}
	return notifier.ReasonDue, 0
}

// spendRetryBudget counts this attempt against the account's limit on retries. First attempts and
// a circuit breaker's test calls are exempt. So is a delivery whose attempts were all provably not
// processed, as with greylisting, because those do not count in Tries.
func (at *attempt) spendRetryBudget(context.Context) *stop {
	if at.lease.Tries == 0 || at.probe.granted || at.visit.IsProbe() {
		return nil
	}
	delay, ok := at.account.RetryBudget.Take(retrybudget.Retry{Lane: at.lease.Lane.Priority, Origin: at.visit.Origin, TimeLeft: at.timeLeftToRetry()})
	if ok {
		return nil
	}
	at.e.stats.BudgetExhausted.WithLabelValues(string(at.account.key.Channel), at.account.key.Name).Inc()
	return requeueAfter(delay, notifier.ReasonRetryBudget)
}

// awaitToken waits until the rate limit of the account that makes the call allows it.
//
// The delivery is already leased, so a crash during the wait gives a send_first delivery an unknown outcome. Its caps
// count it from the start of the wait, which can exceed a cap at the edge of its window.
func (at *attempt) awaitToken(ctx context.Context) *stop {
	if at.ticket == nil {
		return nil
	}
	// A shutdown, pause or open circuit breaker ends the wait early.
	var obstacle *stop
	ok, err := at.ticket.AwaitToken(min(pace.MaxTokenWait, at.timeLeft()/2), func() bool {
		obstacle = at.precheck(ctx)
		return obstacle == nil
	})
	if ok {
		return at.awaitLiveCheck() // an outage may have begun during the wait
	}
	if err != nil {
		at.account.log.Error("failed to reserve rate limit capacity", "err", err)
	}
	return cmp.Or(obstacle, requeueNow()) // after a timeout, obstacle is nil
}
