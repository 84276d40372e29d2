package calls

import (
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/status"
)

// stoppedAccounts is a node whose accounts have all stopped. Only acme may use those whose name starts with acme.
type stoppedAccounts struct {
	Health
	responses map[account.Key]string
}

func (stoppedAccounts) CheckReady() error { return nil }

func (stoppedAccounts) AllowsAccount(tenant string, _ notifier.Channel, name string) bool {
	return tenant == "acme" || !strings.HasPrefix(name, "acme")
}

func (s stoppedAccounts) Problems() []status.Problem {
	views := map[account.Key]alarm.AccountView{}
	for key, response := range s.responses {
		views[key] = alarm.AccountView{State: alarm.AccountStopped, LastResponse: response}
	}
	return status.OfAccounts(maps.All(views))
}

func TestProblems_Redaction(t *testing.T) {
	t.Parallel()
	const sms, email = notifier.ChannelSMS, notifier.ChannelEmail
	for name, tc := range map[string]struct {
		who              *Caller
		responses        map[account.Key]string
		degraded, faults []string
	}{
		"codes of responses": {
			responses: map[account.Key]string{
				{Channel: sms, Name: "main"}: "undelivered 30034", {Channel: sms, Name: "other"}: "400 21408: cannot send Hello", {Channel: email, Name: "main"}: "550 4711",
			},
			degraded: []string{"account:email.main", "account:sms.main", "account:sms.other"},
			faults: []string{
				"account:email.main: last response: 550", "account:sms.main: last response: undelivered 30034", "account:sms.other: last response: 400 21408",
			},
		},
		"another tenant's accounts": {
			responses: map[account.Key]string{{Channel: sms, Name: "acme1"}: "503", {Channel: sms, Name: "acme2"}: "503"},
			degraded:  []string{"account:sms.*"},
		},
		"own account": {
			who:       &Caller{Tenant: "acme"},
			responses: map[account.Key]string{{Channel: email, Name: "acme"}: "550 Hello"},
			degraded:  []string{"account:email.acme"},
			faults:    []string{"account:email.acme: last response: 550"},
		},
	} {
		svc := &Service{Config: Config{Health: stoppedAccounts{responses: tc.responses}}}
		degraded, faults := status.FormatReadiness(svc.Problems(tc.who))
		if diff := cmp.Diff(tc.degraded, degraded) + cmp.Diff(tc.faults, faults); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
