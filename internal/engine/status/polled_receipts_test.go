package status

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

func TestOfQueue_PolledReceipts(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		account alarm.AccountView
		want    string
	}{
		"working":                {alarm.AccountView{BelongsToSite: true}, ""},
		"one failed poll":        {alarm.AccountView{BelongsToSite: true, PollOutage: 10 * time.Second}, ""},
		"failing polls":          {alarm.AccountView{BelongsToSite: true, PollOutage: time.Minute}, "Receipts cannot be fetched for expo.app"},
		"revoked key":            {alarm.AccountView{BelongsToSite: true, State: alarm.AccountRejecting, LastResponse: "InvalidCredentials"}, "expo.app rejects nearly all messages; last response: InvalidCredentials"},
		"overdue receipts":       {alarm.AccountView{BelongsToSite: true, ReceiptsStopped: true}, "Pushes through expo.app have had no receipt"},
		"refused callbacks":      {alarm.AccountView{BelongsToSite: true, CallbacksRefused: true}, "Receipts for expo.app are being rejected"},
		"a tenant's callbacks":   {alarm.AccountView{CallbacksRefused: true}, ""},
		"a tenant's receipts":    {alarm.AccountView{ReceiptsStopped: true}, ""},
		"a tenant's own account": {alarm.AccountView{PollOutage: time.Hour, State: alarm.AccountRejecting}, ""},
	} {
		accounts := map[account.Key]alarm.AccountView{{Channel: notifier.ChannelExpo, Name: "app"}: tc.account}
		got := Lines(ofQueue(facts{Queue: Queue{Accounts: accounts}}))
		if len(got) != min(len(tc.want), 1) || !strings.HasPrefix(strings.Join(got, ""), tc.want) {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
