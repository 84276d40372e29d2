package reach

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestDecideRetry(t *testing.T) {
	now := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	waiting := func(reason notifier.Reason, attemptAges ...time.Duration) notifier.DeliveryState {
		d := notifier.DeliveryState{Channel: notifier.ChannelWebhook, State: notifier.StatePending, Reason: reason}
		for _, age := range attemptAges {
			d.Attempts = append(d.Attempts, notifier.AttemptView{FinishedAt: new(now.Add(-age))})
		}
		return d
	}
	email := waiting(notifier.ReasonBackoff, time.Hour)
	email.Channel = notifier.ChannelEmail
	for name, c := range map[string]struct {
		delivery notifier.DeliveryState
		want     RetryDecision
		awaits   bool
	}{
		"backoff":                    {waiting(notifier.ReasonBackoff, 30*time.Second), RetryNow, true},
		"recent attempt":             {waiting(notifier.ReasonBackoff, time.Hour, 29*time.Second), RetrySkipped, true},
		"backoff without an attempt": {waiting(notifier.ReasonBackoff), RetrySkipped, false},
		"throttled":                  {waiting(notifier.ReasonThrottled, time.Hour), RetryNow, true},
		"rejected credentials":       {waiting(notifier.ReasonBadCredentials, time.Hour), RetryNow, true},
		"circuit breaker":            {waiting(notifier.ReasonBreaker), RetryAlreadyDue, true},
		"due":                        {waiting(notifier.ReasonDue, time.Hour), RetryAlreadyDue, false},
		"scheduled":                  {waiting(notifier.ReasonScheduled), RetrySkipped, false},
		"cap":                        {waiting(notifier.ReasonCap, time.Hour), RetrySkipped, false},
		"quiet hours":                {waiting(notifier.ReasonQuietHours, time.Hour), RetrySkipped, false},
		"paused":                     {waiting(notifier.ReasonPaused, time.Hour), RetrySkipped, false},
		"waiting hop":                {waiting(notifier.ReasonNextChannel, time.Hour), RetrySkipped, false},
		"superseded":                 {waiting(notifier.ReasonStale, time.Hour), RetrySkipped, false},
		"email":                      {email, RetrySkipped, false},
	} {
		d := &c.delivery
		if got := DecideRetry(notifier.OrderSendFirst, d, now); got != c.want {
			t.Errorf("%s: DecideRetry = %d, want %d", name, got, c.want)
		}
		if got := AwaitsRetry(notifier.OrderSendFirst, d); got != c.awaits {
			t.Errorf("%s: AwaitsRetry = %t, want %t", name, got, c.awaits)
		}
		if DecideRetry(notifier.OrderClaimFirst, d, now) != RetrySkipped || AwaitsRetry(notifier.OrderClaimFirst, d) {
			t.Errorf("%s: a claim_first delivery is not skipped", name)
		}
	}
}
