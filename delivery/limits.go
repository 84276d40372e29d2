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
func (w *work) isBlocked(now time.Time) bool {
	return w.probe.passedOver || w.visit.Deferred() || !w.account.MayCall(w.probe.granted, now) || w.primary != nil && w.isPaused(&w.called.Delivery)
}

func (w *work) requeueBlocked() *stop {
	reason, delay := w.blockedReason()
	if w.account.Receivers.RecordURLWait(&w.visit, w.lease) {
		w.e.stats.RecordBlockedByURL(w.lease)
	}
	return requeueAfter(delay, reason)
}

// blockedReason returns the reason and delay for requeuing a delivery that a circuit breaker or
// throttling has blocked. If only the destination server is blocked, the delivery waits until
// that server is next tested. If the whole account is blocked, the delay is zero, so that the
// delivery is sent as soon as the account recovers.
func (w *work) blockedReason() (reason notifier.Reason, delay time.Duration) {
	if w.visit.Deferred() {
		return w.account.Receivers.Deferral(&w.visit)
	}
	now := time.Now()
	if reason, _ := w.account.Health.BlockedBy(now); reason != notifier.ReasonNone && w.isBlocked(now) {
		return reason, 0
	}
	return notifier.ReasonDue, 0
}

// spendRetryBudget counts this attempt against the account's limit on retries. First attempts and
// a circuit breaker's test calls are exempt. So is a delivery whose attempts were all provably not
// processed, as with greylisting, because those do not count in Tries.
func (w *work) spendRetryBudget(context.Context) *stop {
	if w.lease.Tries == 0 || w.probe.granted || w.visit.IsProbe() {
		return nil
	}
	delay, ok := w.account.RetryBudget.Take(retrybudget.Retry{Lane: w.lease.Lane.Priority, Origin: w.visit.Origin, TimeLeft: w.timeLeftToRetry()})
	if ok {
		return nil
	}
	w.e.stats.BudgetExhausted.WithLabelValues(string(w.account.key.Channel), w.account.key.Name).Inc()
	return requeueAfter(delay, notifier.ReasonRetryBudget)
}

// awaitToken waits until the rate limit of the account that makes the call allows it.
//
// The delivery is already leased, so a crash during the wait gives a send_first delivery an unknown outcome. Its caps
// count it from the start of the wait, which can exceed a cap at the edge of its window.
func (w *work) awaitToken(ctx context.Context) *stop {
	if w.ticket == nil {
		return nil
	}
	// A shutdown, pause or open circuit breaker ends the wait early.
	var obstacle *stop
	ok, err := w.ticket.AwaitToken(min(pace.MaxTokenWait, w.timeLeft()/2), func() bool {
		obstacle = w.precheck(ctx)
		return obstacle == nil
	})
	if ok {
		return w.awaitLiveCheck() // an outage may have begun during the wait
	}
	if err != nil {
		w.account.log.Error("failed to reserve rate limit capacity", "err", err)
	}
	return cmp.Or(obstacle, requeueNow()) // after a timeout, obstacle is nil
}
