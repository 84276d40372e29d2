package account

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// AccountView.Since keeps the start time of an outage, even after a probe fails or throttling is extended.
func TestAccount_View(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := New(Limits{MaxInFlight: 1, BreakAfter: 1, ProbeEvery: time.Second})
		want := func(w notifier.AccountView) {
			t.Helper()
			w.Limit, w.MaxInFlight = 1, 1
			w.Untested = true
			if diff := cmp.Diff(w, a.View(time.Now())); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		}
		want(notifier.AccountView{State: notifier.AccountWorking})

		start := time.Now()
		a.throttle.suspendCalls(time.Minute, start)
		time.Sleep(time.Second)
		a.throttle.suspendCalls(2*time.Minute, time.Now())
		want(notifier.AccountView{State: notifier.AccountStopped, Why: notifier.ReasonThrottled, Since: start, Until: start.Add(2*time.Minute + time.Second)})

		time.Sleep(time.Hour)
		start = time.Now()
		refused := &channels.Result{Reason: notifier.ReasonBadCredentials}
		recordResult(&a.breaker, refused, false, start)
		time.Sleep(time.Minute)
		a.BeginProbe()
		want(notifier.AccountView{State: notifier.AccountProbing, Why: notifier.ReasonBadCredentials, Since: start})
		recordResult(&a.breaker, refused, true, time.Now())
		want(notifier.AccountView{State: notifier.AccountStopped, Why: notifier.ReasonBadCredentials, Since: start})
		recordResult(&a.breaker, &channels.Result{Outcome: notifier.OutcomeSent}, true, time.Now())
		want(notifier.AccountView{State: notifier.AccountWorking})
	})
}
