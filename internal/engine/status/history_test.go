package status

import (
	"testing"
	"time"

	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

func TestAccountHistories_Stopped(t *testing.T) {
	t.Parallel()
	outage := alarm.AccountView{Outage: stoppedAfter, Failing: true}
	failing := alarm.AccountView{Failing: true}
	for name, tc := range map[string]struct {
		checks []alarm.AccountView
		want   bool
	}{
		"a brief outage":            {[]alarm.AccountView{{Outage: stoppedAfter - time.Second, Failing: true}}, false},
		"a lasting outage":          {[]alarm.AccountView{outage}, true},
		"rejected credentials":      {[]alarm.AccountView{{CredentialsRejected: true}}, true},
		"an outage that has lapsed": {[]alarm.AccountView{outage, failing, failing}, true},
		"a failure after a success": {[]alarm.AccountView{outage, {}, failing}, false},
	} {
		var histories accountHistories
		for _, view := range tc.checks {
			histories = histories.next(map[account.Key]alarm.AccountView{smsMain: view}, time.Now())
		}
		if got := histories[smsMain].stopped; got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
