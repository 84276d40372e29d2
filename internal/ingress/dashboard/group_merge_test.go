package dashboard

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestMergeRoutine_KeepsAccountsAndHoursApart(t *testing.T) {
	t.Parallel()
	bounces := func(account string, hour int) ledger.UnresolvedGroup {
		return ledger.UnresolvedGroup{
			Type: "receipt", Channel: notifier.ChannelEmail, Account: account, Count: 1,
			State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress,
			Hour: time.Date(2026, time.March, 1, hour, 0, 0, 0, time.UTC),
		}
	}
	hourly := hourlyGroups([]ledger.UnresolvedGroup{bounces("main", 1), bounces("main", 2), bounces("other", 2)})
	hourly[1].More = true
	if got := mergeRoutine(hourly); len(got) != 2 || got[0].Count != 2 || !got[0].More {
		t.Errorf("got %+v, want a group for each account, the first with at least two deliveries", got)
	}
	if got, _ := findGroup(hourly, hourly[0].ID()); got.Count != 1 || got.IsMerged() {
		t.Errorf("the ID of one hour selects %+v", got)
	}
}
