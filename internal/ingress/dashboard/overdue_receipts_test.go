package dashboard_test

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
)

func TestOverview_OverdueReceipts(t *testing.T) {
	t.Parallel()
	const detailed = "bad: Pushes through expo.app have had no receipt for 30 minutes"
	site := alarm.AccountView{BelongsToSite: true, ReceiptsStopped: true}
	own := alarm.AccountView{ReceiptsStopped: true}
	for name, tc := range map[string]struct {
		account alarm.AccountView
		state   alarm.AccountState
		// reader is the tenant of a key with only the read scope. Otherwise the caller is an operator.
		reader string
		want   string
	}{
		"the site's account":            {account: site, want: detailed},
		"an account with another alert": {account: site, state: alarm.AccountPartlyFailing, want: detailed},
		"the site's reader":             {account: site, reader: "default", want: "bad: Pushes on expo have"},
		"a customer":                    {account: site, reader: "acme"},
		"a tenant's account":            {account: own, want: detailed},
		"another tenant's account":      {account: own, reader: "default"},
		"a tenant's paused account":     {account: alarm.AccountView{ReceiptsStopped: true, Paused: true}},
		"a tenant's working account":    {},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake(t)
			tc.account.Channel, tc.account.Name = notifier.ChannelExpo, "app"
			tc.account.State = cmp.Or(tc.state, alarm.AccountWorking)
			f.accounts = []alarm.AccountView{tc.account}
			queue := status.Queue{Accounts: map[account.Key]alarm.AccountView{{Channel: notifier.ChannelExpo, Name: "app"}: tc.account}}
			key := calls.Key{Name: "user", Tenant: tc.reader, Scopes: []calls.Scope{calls.ScopeRead}, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("key")))}
			if tc.reader == "" {
				key.Tenant = calls.DefaultTenant
				key.Scopes = append(key.Scopes, calls.ScopeOperate)
			}
			cfg := f.config(key)
			cfg.Calls.Health = &monitoredFake{fake: f, queue: queue}
			got := alertsOf(newSite(cfg).submitForm(t, "/", "", url.Values{"key": {"key"}}))
			got = slices.DeleteFunc(got, func(alert string) bool { return !strings.Contains(alert, "no receipt") })
			if len(got) != min(len(tc.want), 1) {
				t.Fatalf("got %q, want %q", got, tc.want)
			}
			for _, alert := range got {
				if !strings.HasPrefix(alert, tc.want) || !strings.Contains(alert, "View sent") {
					t.Errorf("got %q, want %q with a link to the sent pushes", alert, tc.want)
				}
			}
		})
	}
}
