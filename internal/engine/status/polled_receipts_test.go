package status

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

func TestOfQueue_PolledReceipts(t *testing.T) {
	t.Parallel()
	rejecting := alarm.AccountView{State: alarm.AccountRejecting, LastResponse: "InvalidCredentials"}
	for name, tc := range map[string]struct {
		account Account
		want    string
	}{
		"working":                {Account{BelongsToSite: true}, ""},
		"one failed poll":        {Account{BelongsToSite: true, PollOutage: 10 * time.Second}, ""},
		"failing polls":          {Account{BelongsToSite: true, PollOutage: time.Minute}, "Receipts cannot be fetched for expo.app"},
		"revoked key":            {Account{BelongsToSite: true, View: rejecting}, "expo.app rejects nearly all messages; last response: InvalidCredentials"},
		"overdue receipts":       {Account{BelongsToSite: true, ReceiptsOverdue: true}, "Pushes through expo.app have had no receipt"},
		"refused callbacks":      {Account{BelongsToSite: true, CallbacksRefused: true}, "Receipts for expo.app are being rejected"},
		"a tenant's callbacks":   {Account{CallbacksRefused: true}, ""},
		"a tenant's receipts":    {Account{ReceiptsOverdue: true}, ""},
		"a tenant's own account": {Account{PollOutage: time.Hour, View: rejecting}, ""},
	} {
		accounts := map[AccountID]Account{{Channel: notifier.ChannelExpo, Name: "app"}: tc.account}
		got := Lines(ofQueue(facts{Queue: Queue{Accounts: accounts}}), true)
		if len(got) != min(len(tc.want), 1) || !strings.HasPrefix(strings.Join(got, ""), tc.want) {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
