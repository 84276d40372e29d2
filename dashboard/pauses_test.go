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
	"github.com/notifier/notifier/internal/ingress/calls"
)

// signInToFake signs in with an API key of the default tenant, on a server that also has the tenant acme.
func signInToFake(t *testing.T, f *fake, key calls.Key) *site {
	t.Helper()
	key.Name = "user"
	key.Tenant = calls.DefaultTenant
	key.SHA256 = fmt.Sprintf("%x", sha256.Sum256([]byte(apiKey)))
	if key.Scopes == nil {
		key.Scopes = []calls.Scope{calls.ScopeRead, calls.ScopeOperate}
	}
	s := newSite(f.config(key, calls.Key{Name: "acme", Tenant: "acme"}))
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
}

func TestPause_OffersOnlyPermittedActions(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.degraded = []string{"paused"}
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
	f.degraded = []string{"paused"}
	f.pauses = []notifier.Pause{{Channel: notifier.ChannelEmail, Cause: notifier.PauseOperator}}
	for _, typ := range f.policies.Types() {
		f.toSettle = append(f.toSettle, notifier.ToSettle{Type: typ, State: notifier.StateUnknown, Count: 1})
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
