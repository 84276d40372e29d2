package status

import (
	"testing"

	"github.com/notifier/notifier"
)

func TestOverdueReceipts(t *testing.T) {
	t.Parallel()
	belongsToTenant := func(a Account) bool { return !a.BelongsToSite }
	for name, tc := range map[string]struct {
		account Account
		want    int
	}{
		"overdue":      {Account{ReceiptsOverdue: true}, 1},
		"working":      {Account{}, 0},
		"paused":       {Account{ReceiptsOverdue: true, Paused: true}, 0},
		"not selected": {Account{ReceiptsOverdue: true, BelongsToSite: true}, 0},
	} {
		q := Queue{Accounts: map[AccountID]Account{{Channel: notifier.ChannelExpo, Name: "app"}: tc.account}}
		if got := OverdueReceipts(q, belongsToTenant); len(got) != tc.want {
			t.Errorf("%s: got %v, want %d problems", name, got, tc.want)
		}
	}
}
