package dashboard_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestRejectingAccount(t *testing.T) {
	t.Parallel()
	f, now := newFake(t), time.Now()
	const response = "400 BadDeviceToken"
	f.accounts = []alarm.AccountView{
		{Channel: notifier.ChannelAPNs, Name: "shop", State: alarm.AccountRejecting, Untested: true, Since: now, LastResponse: response},
		{Channel: notifier.ChannelEmail, Name: "main", State: alarm.AccountWorking, Untested: true},
	}
	n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: now}, notifier.DeliveryState{
		Channel: notifier.ChannelAPNs, Account: "shop", State: notifier.StateRejected, Reason: notifier.ReasonForbiddenAddress,
		Attempts: []notifier.AttemptView{{StartedAt: &now, FinishedAt: &now, Outcome: "rejected", Reason: notifier.ReasonForbiddenAddress, ProviderStatus: response}},
	})
	s := newSite(f.config())
	s.get(t, "/").wantText(t, http.StatusOK, "rejects nearly all messages. Last response: "+response, "apns.shop rejecting", "email.main nothing sent yet")
	s.get(t, "/accounts?id=apns.shop").wantText(t, http.StatusOK, response, "notifier redrive -state rejected -channel apns -account shop")
	s.get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, "Rejected by APNs", "keep the address", "environment, topic or project")
}

func TestRejectingAccount_SMSErrorCodeWithoutMetricsScope(t *testing.T) {
	t.Parallel()
	const receipt = "undelivered 30034"
	f := newFake(t)
	f.accounts = []alarm.AccountView{{Channel: notifier.ChannelSMS, Name: "main", State: alarm.AccountRejecting, LastResponse: receipt}}
	s := signInToFake(t, f, calls.Key{Scopes: []calls.Scope{calls.ScopeRead}})
	s.get(t, "/").wantText(t, http.StatusOK, "Last response: "+receipt)
}

func TestAllowlistBlocks_RankLast(t *testing.T) {
	t.Parallel()
	f, now := newFake(t), time.Now()
	f.unresolved = []ledger.UnresolvedGroup{
		{Type: "order_shipped", State: notifier.StateSuppressed, Reason: notifier.ReasonNotAllowed, Count: 50, Hour: now, Oldest: now},
		{Type: "order_shipped", State: notifier.StateSuppressed, Reason: notifier.ReasonSuppression, Count: 2, Hour: now, Oldest: now},
		{Type: "order_shipped", State: notifier.StateRejected, Reason: notifier.ReasonForbiddenAddress, Count: 33, Hour: now, Oldest: now},
	}
	s := newSite(f.config())
	for path, failures := range map[string][]string{"/": {"were suppressed", "failed with"}, "/attention": {"is suppressed", "forbidden_address"}} {
		above, _, found := strings.Cut(s.get(t, path).Body.String(), "the allowlist")
		for _, failure := range failures {
			if !found || !strings.Contains(above, failure) {
				t.Errorf("%s does not show %q above the allowlist's blocks", path, failure)
			}
		}
	}
}
