package account

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/account/breaker"
	"github.com/notifier/notifier/internal/engine/account/call"
	"github.com/notifier/notifier/internal/engine/account/receivers"
)

func TestAccount_TimeoutsFromBeforeARecovery(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		hasBackup bool
		// sent holds the starts of the successful calls, relative to the start of the calls that time out.
		sent []time.Duration
		want breaker.State
	}{
		"later send":                  {sent: []time.Duration{time.Second}, want: breaker.Closed},
		"later send with a backup":    {hasBackup: true, sent: []time.Duration{time.Second}, want: breaker.Closed},
		"earlier send that ends last": {sent: []time.Duration{time.Second, -time.Second}, want: breaker.Closed},
		"earlier send":                {sent: []time.Duration{-time.Second}, want: breaker.Open},
		"earlier send with a backup":  {hasBackup: true, sent: []time.Duration{-time.Second}, want: breaker.Open},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				limits := Config{MaxInFlight: 100, BreakAfter: channels.DefaultBreakerAfter, ProbeEvery: channels.DefaultBreakerProbe}
				a := New(limits)
				if tc.hasBackup {
					a.SetBackup("backup", New(limits))
				}
				timeOut := func(began time.Time) {
					for range limits.BreakAfter {
						a.RecordResult(call.Call{Began: began, First: true, Transmitted: true}, timeoutResult, nil)
					}
					a.FailOverIfStalled(time.Now())
				}
				began := time.Now()
				time.Sleep(2 * time.Second)
				for _, offset := range tc.sent {
					a.RecordResult(call.Call{Began: began.Add(offset), First: true, Transmitted: true}, sentResult, nil)
				}
				time.Sleep(30 * time.Second)
				timeOut(began)
				if got := a.BreakerState(); got != tc.want {
					t.Errorf("got a breaker that is %s, want %s", got, tc.want)
				}
				if !a.Health.Stalled(time.Now()) {
					t.Error("the timeouts did not count toward a stall")
				}
				timeOut(time.Now())
				if got := a.BreakerState(); got != breaker.Open {
					t.Errorf("got a breaker that is %s after new timeouts, want open", got)
				}
			})
		})
	}
}

func TestAccount_TimeoutsFromBeforeARecoveryOfAURL(t *testing.T) {
	t.Parallel()
	const origin = "https://shop.example"
	for path, wantOpened := range map[string]bool{"/hook": false, "/other": true} {
		synctest.Test(t, func(t *testing.T) {
			a := newOriginAccount(100, channels.DefaultBreakerAfter)
			start := func(path string) *receivers.Visit {
				v := &receivers.Visit{Origin: origin, URL: origin + path, OnlyAttempt: true}
				a.Receivers.Enter(v)
				a.Receivers.WaitForAdmission(v, time.Minute)
				if v.Deferred() {
					t.Fatalf("the call to %s was deferred", path)
				}
				v.Begin()
				return v
			}
			first := start("/hook")
			var hanging []*receivers.Visit
			for i := range channels.DefaultBreakerAfter {
				hanging = append(hanging, start("/hook"))
				if i == 0 {
					a.finishAttempt(first, sentResult, 0) // lifts the limit for a new origin
				}
			}
			time.Sleep(time.Second)
			a.finishAttempt(start(path), sentResult, 0)
			time.Sleep(29 * time.Second)
			var last receivers.Verdict
			for _, v := range hanging {
				last = a.finishAttempt(v, timeoutResult, 30*time.Second).Receiver
			}
			if last.URLOpened != wantOpened || (last.OriginOpened != notifier.ReasonNone) != wantOpened {
				t.Errorf("after a send to %s: got %+v, want both breakers opened: %t", path, last, wantOpened)
			}
		})
	}
}
