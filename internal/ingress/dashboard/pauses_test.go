package dashboard_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// configWithKey returns a server with an API key of the default tenant, and the other tenant acme.
func configWithKey(f *fake, key calls.Key) dashboard.Config {
	key.Name = "user"
	key.Tenant = calls.DefaultTenant
	key.SHA256 = fmt.Sprintf("%x", sha256.Sum256([]byte(apiKey)))
	if key.Scopes == nil {
		key.Scopes = []calls.Scope{calls.ScopeRead, calls.ScopeOperate}
	}
	return f.config(key, calls.Key{Name: "acme", Tenant: "acme"})
}

// signInToFake signs in to the server of configWithKey.
func signInToFake(t *testing.T, f *fake, key calls.Key) *site {
	t.Helper()
	s := newSite(configWithKey(f, key))
	s.submitForm(t, "/", "", url.Values{"key": {apiKey}})
	return s
}

func TestPause_Scope(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	s := signInToFake(t, f, calls.Key{})
	s.get(t, "/pauses").wantText(t, http.StatusOK, "Tenant All tenants acme default Type", "Account All apns.shop email.main sms.main")
	for _, tc := range []struct {
		form url.Values
		want string
	}{
		{url.Values{"channel": {"email"}}, "Paused: channel email, all tenants."},
		{url.Values{"account": {"sms.main"}, "tenant": {"acme"}}, "Paused: account sms.main, tenant acme."},
		{url.Values{"tenant": {"acme"}}, "Paused: all deliveries, tenant acme."},
		{url.Values{"account": {"main"}}, "must include its channel"},
		{url.Values{"account": {"sms.main"}, "channel": {"email"}}, "sms.main is not on the channel email"},
	} {
		if got := s.submitForm(t, "/pauses", "pause", tc.form).text("main"); !strings.Contains(got, tc.want) {
			t.Errorf("%v: got %q, want %q", tc.form, got, tc.want)
		}
	}

	confined := signInToFake(t, f, calls.Key{TenantOnly: true})
	if got := selectOptions(confined.get(t, "/pauses"), "tenant"); !slices.Equal(got, []string{"default"}) {
		t.Errorf("a confined API key is offered the tenants %q", got)
	}
	confined.submitForm(t, "/pauses", "pause", url.Values{"channel": {"sms"}}).wantText(t, http.StatusOK, "Paused: channel sms, tenant default.")

	// A browser submits the first option, whose value is its text unless it has that attribute.
	option := findDescendants(confined.get(t, "/pauses").findElements("select")[0], "option")[0]
	tenant, hasValue := attrs(option)["value"]
	if !hasValue {
		tenant = textOf(option)
	}
	confined.submitForm(t, "/pauses", "pause", url.Values{"tenant": {tenant}}).wantText(t, http.StatusOK, "Paused: all deliveries, tenant default.")
}

// siteAccountsOnly is an inspector whose rules reserve the account sms.acme for that tenant.
type siteAccountsOnly struct{ dashboard.Inspector }

func (siteAccountsOnly) Rules() *request.Rules {
	access := request.NewAccountAccess(map[string]request.AccountUse{"main": {}, "acme": {Tenants: &[]string{"acme"}}})
	return &request.Rules{Access: map[notifier.Channel]request.AccountAccess{notifier.ChannelSMS: access}}
}

func TestOverview_ReportsOnlyPausesThatAffectSupport(t *testing.T) {
	t.Parallel()
	support := calls.Key{Scopes: []calls.Scope{calls.ScopeSupport}}
	receiptSupport := calls.Key{Scopes: support.Scopes, Types: []string{"receipt"}}
	monitor := calls.Key{Scopes: []calls.Scope{calls.ScopeRead, calls.ScopeMetrics}}
	for name, tc := range map[string]struct {
		key    calls.Key
		pauses []notifier.Pause
		want   bool
	}{
		"own tenant":                  {support, []notifier.Pause{{Tenant: "default"}}, true},
		"all tenants":                 {support, []notifier.Pause{{Type: "receipt"}}, true},
		"another tenant":              {support, []notifier.Pause{{Tenant: "acme"}}, false},
		"another tenant and own":      {support, []notifier.Pause{{Tenant: "acme"}, {Tenant: "default"}}, true},
		"another tenant, for metrics": {monitor, []notifier.Pause{{Tenant: "acme"}}, true},
		"own type":                    {receiptSupport, []notifier.Pause{{Type: "receipt"}}, true},
		"all types":                   {receiptSupport, []notifier.Pause{{Channel: notifier.ChannelSMS}}, true},
		"another type":                {receiptSupport, []notifier.Pause{{Type: "price_drop"}}, false},
		"shared account":              {support, []notifier.Pause{{Account: "main"}}, true},
		"another tenant's account":    {support, []notifier.Pause{{Channel: notifier.ChannelSMS, Account: "acme"}}, false},
		"account of another node":     {support, []notifier.Pause{{Account: "new"}}, true},
	} {
		f := newFake(t)
		f.degraded = degradations(status.Paused)
		f.pauses = tc.pauses
		for _, account := range []string{"main", "acme"} {
			f.accounts = append(f.accounts, alarm.AccountView{Channel: notifier.ChannelSMS, Name: account, State: alarm.AccountWorking})
		}
		cfg := configWithKey(f, tc.key)
		cfg.Inspector = siteAccountsOnly{cfg.Inspector}
		overview := newSite(cfg).submitForm(t, "/", "", url.Values{"key": {apiKey}})
		if got := strings.Contains(overview.text("main"), "A pause is active"); got != tc.want {
			t.Errorf("%s: got the alerts %q, want one about the pause: %t", name, alertsOf(overview), tc.want)
		}
	}
}

func TestPause_OffersOnlyPermittedActions(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.degraded = degradations(status.Paused)
	f.pauses = []notifier.Pause{
		{ID: "pau_1", Channel: notifier.ChannelEmail, Cause: notifier.PauseOperator},
		{ID: "pau_2", Type: "receipt", Tenant: "acme", Cause: notifier.PauseCap},
	}
	otherType := calls.Key{Types: []string{"price_drop"}}
	for _, tc := range []struct {
		key                  calls.Key
		path, want, unwanted string
	}{
		{calls.Key{Scopes: []calls.Scope{calls.ScopeSupport}}, "/", "A pause is active. Listing, creating or resuming pauses requires the operate scope", "View details"},
		{calls.Key{}, "/", "requires an API key of that tenant", "Cancel or release"},
		{calls.Key{TenantOnly: true}, "/pauses", "Only an operator whose", "Resume"},
		{otherType, "/", "Only an operator whose", "release"},
		{otherType, "/pauses?id=pau_2", "Only an operator whose", "Release"},
	} {
		got := signInToFake(t, f, tc.key).get(t, tc.path).text("main")
		if !strings.Contains(got, tc.want) || strings.Contains(got, tc.unwanted) {
			t.Errorf("%s: got %q, want %q without %q", tc.path, got, tc.want, tc.unwanted)
		}
	}
}

func TestOverview_PauseIsNeitherCollapsedNorTheHeadline(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.degraded = degradations(status.Paused)
	f.pauses = []notifier.Pause{{Channel: notifier.ChannelEmail, Cause: notifier.PauseOperator}}
	for _, typ := range f.policies.Types() {
		f.unresolved = append(f.unresolved, ledger.UnresolvedGroup{Type: typ, State: notifier.StateUnknown, Count: 1})
	}
	for want, key := range map[string]calls.Key{"Paused by": {}, "A pause is active": {Scopes: []calls.Scope{calls.ScopeSupport}}} {
		s := signInToFake(t, f, key)
		s.get(t, "/attention") // waits for the count
		page := s.get(t, "/")
		page.wantText(t, http.StatusOK, want)
		for _, element := range []string{"h1", "details"} {
			if got := page.text(element); strings.Contains(got, want) || !strings.Contains(got, "unknown outcome") {
				t.Errorf("%s: got %q, want only unknown outcomes", element, got)
			}
		}
	}
}

func TestPauses_ReportAfterRestore(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.pauses = []notifier.Pause{{ID: "pau_1", Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound, Since: time.Now(), Report: "The journal is <missing>."}}
	signInToFake(t, f, calls.Key{}).get(t, "/pauses").wantText(t, http.StatusOK, "The journal is <missing>.")
}

// The form offers to force a resume only after a conflict.
func TestPauses_ResumeByForce(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	f.pauses = []notifier.Pause{{ID: "pau_1", Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound, Since: time.Now()}}
	f.resumeErr = &notifier.Error{Code: notifier.CodeStateConflict, Field: "force", Message: "another copy of this ledger is running"}
	s := newSite(f.config())
	if strings.Contains(s.get(t, "/pauses").Body.String(), `name="force"`) {
		t.Error("the form offers force before any conflict")
	}
	s.submitForm(t, "/pauses", "resume pau_1", nil).wantText(t, http.StatusConflict, "copy of this ledger is running", "this is production")
	s.submitForm(t, "/pauses", "resume pau_1", url.Values{"force": {"yes"}}).wantText(t, http.StatusOK, "Resumed")
}
