package status

import (
	"maps"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

func TestOfAccounts(t *testing.T) {
	t.Parallel()
	const working = alarm.AccountWorking
	for name, tc := range map[string]struct {
		view alarm.AccountView
		want []*Kind
	}{
		"working":                      {alarm.AccountView{State: working}, nil},
		"one failure":                  {alarm.AccountView{State: working, Failing: true}, nil},
		"open breaker":                 {alarm.AccountView{State: alarm.AccountStopped}, []*Kind{AccountDegraded}},
		"rejected credentials":         {alarm.AccountView{State: working, CredentialsRejected: true}, []*Kind{AccountDegraded}},
		"stalled":                      {alarm.AccountView{State: alarm.AccountStalled, Stalled: true}, []*Kind{Stalled, AccountDegraded}},
		"partly failing":               {alarm.AccountView{State: alarm.AccountPartlyFailing}, []*Kind{PartlyFailing}},
		"partly failing and rejecting": {alarm.AccountView{State: alarm.AccountPartlyFailing, Rejecting: true}, []*Kind{PartlyFailing, Rejecting, AccountDegraded}},
		"deferred retries":             {alarm.AccountView{State: working, RetriesDeferredSince: time.Now()}, []*Kind{RetriesDeferred}},
		"suspended suppression":        {alarm.AccountView{State: working, SuppressionSuspended: true}, []*Kind{SuppressionSuspended}},
		"overdue receipts":             {alarm.AccountView{State: working, ReceiptsOverdue: true}, []*Kind{ReceiptsOverdue}},
	} {
		t.Run(name, func(t *testing.T) {
			got := OfAccounts(maps.All(map[account.Key]alarm.AccountView{smsMain: tc.view}))
			wantKinds(t, got, tc.want...)
			wantKinds(t, Alarms(got))
		})
	}
}
