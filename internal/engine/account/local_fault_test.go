package account

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

var (
	unavailableResult = newResult(notifier.OutcomeUnknown, notifier.ReasonProviderError)
	timeoutResult     = newResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut)
)

// Every origin fails once, after a success.
func TestLocalFault_OpensTheBreaker(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		slots, after int
		idle         time.Duration // since the success
		res          *channels.Result
		want         int // the call that opens the breaker, or zero
	}{
		"refused connections":         {100, 5, time.Hour, newResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable), 0},
		"rejected certificates":       {100, 5, time.Hour, badKeyResult, 0},
		"503":                         {100, 5, time.Hour, unavailableResult, 100},
		"503 with many slots":         {300, 5, time.Hour, unavailableResult, 300},
		"503 with a disabled breaker": {100, 0, time.Hour, unavailableResult, 0},
		"timeouts":                    {100, 5, time.Hour, timeoutResult, 5},
		"resets soon after a success": {100, 5, time.Second, lostResult, 100},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, opened := newOriginAccount(tc.slots, tc.after), 0
			a.completeCall(t, "works", sentResult)
			time.Sleep(tc.idle)
			for i := 1; i <= 400 && opened == 0; i++ {
				if a.completeCall(t, fmt.Sprint(i), tc.res).Opened != notifier.ReasonNone {
					opened = i
				}
			}
			if opened != tc.want || a.MayCall(false, time.Now()) != (tc.want == 0) {
				t.Errorf("%s: call %d opened the breaker, want %d", name, opened, tc.want)
			}
		})
	}
}

// Calls that began between successes are not consecutive failures, although they all time out after the last success.
func TestLocalFault_TimeoutsEndTogether(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := newOriginAccount(100, 5)
		hanging := map[*Visit]time.Time{}
		for i := range 100 {
			hanging[a.startAttempt(fmt.Sprint(i))] = time.Now()
			time.Sleep(time.Millisecond)
			a.completeCall(t, "works", sentResult)
		}
		time.Sleep(30 * time.Second)
		for v, began := range hanging {
			a.finishAttempt(v, timeoutResult, time.Since(began))
		}
		if !a.MayCall(false, time.Now()) {
			t.Error("the account's breaker is open")
		}
	})
}
