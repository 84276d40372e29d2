package dashboard_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/waiting"
	"github.com/notifier/notifier/internal/testkit"
)

// These tests check that a page is green only if the messages probably arrived.

// badgesOf returns the tone and text of each badge on a page.
func badgesOf(page response) (badges []string) {
	for _, span := range page.findElements("span") {
		if tone, ok := strings.CutPrefix(attr(span, "class"), "badge "); ok {
			badges = append(badges, tone+": "+textOf(span))
		}
	}
	return badges
}

func wantBadges(t *testing.T, page response, want ...string) {
	t.Helper()
	if got := badgesOf(page); !slices.Equal(got, want) {
		t.Errorf("got the badges %q, want %q", got, want)
	}
}

// startProject runs a service with the given policies and templates.
func startProject(t *testing.T, files map[string]string) *shop {
	t.Helper()
	dir := t.TempDir()
	providers, text := startSimulator(t, dir)
	project := fstest.MapFS{config.FileName: {Data: []byte(text + "\napi_keys:\n" + apiKeyConfigLine("on-call", apiKey, "send, read, operate"))}}
	for name, content := range files {
		project[name] = &fstest.MapFile{Data: []byte(content)}
	}
	p := loadProject(t, dir, config.FileName, project)
	return &shop{&running{url: runService(t, p)}, t, providers, p.Policies}
}

// sendWithoutReceiptOrFallback sends a route whose SMS gets no receipt, and whose email is rejected.
func sendWithoutReceiptOrFallback(t *testing.T) (*shop, notifier.Notification) {
	t.Helper()
	s := startProject(t, map[string]string{
		"policies/note.yaml":        "order: send_first\nexpires_after: 1h\nroute: first\nchannels: [{channel: sms, give_up_after: 1s, await_receipt: true}, email]\n",
		"templates/note/sms.yaml":   "text: hello\n",
		"templates/note/email.yaml": "subject: Hello\ntext: hello\n",
	})
	s.providers.SetFaults([]simulate.Fault{{Channel: "sms", Kind: simulate.FaultReceipt, Reason: "none"}, {Channel: "email", Kind: simulate.FaultDeadToken}})
	return s, s.send("note", "k", "u_1", `{"sms": "+12025550123", "email": "ann@example.com"}`)
}

func TestNotification_NoReceiptAndFailedFallback(t *testing.T) {
	t.Parallel()
	s, n := sendWithoutReceiptOrFallback(t)
	site := s.signIn(t)
	page := site.get(t, "/notifications/"+n.ID.String())
	page.wantText(t, http.StatusOK, "No receipt confirms that sms.main (step 1 of 2) delivered it",
		"Sent once, but no receipt reports it as delivered", "No receipt has reported it as delivered")
	wantBadges(t, page, "doubt: unconfirmed", "bad: rejected", "doubt: unconfirmed")
	list := site.get(t, "/notifications")
	wantBadges(t, list, "doubt: unconfirmed")
	list.wantText(t, http.StatusOK, "sms unconfirmed")
	site.get(t, site.awaitText(t, "/attention", "Review").link("Review")).wantText(t, http.StatusOK, "1 note delivery", "u_1")
}

func TestNotification_NoReceiptButSentFallback(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	n := f.addNotification(notifier.Notification{Type: "login_code", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: "sms", Account: "main", State: "sent", Hop: 1, AwaitReceipt: true, PossibleEffects: 1},
		notifier.DeliveryState{Channel: "email", Account: "main", State: "sent", Hop: 2, PossibleEffects: 1})
	page := newSite(f.config()).get(t, "/notifications/"+n.ID.String())
	page.wantText(t, http.StatusOK, "Sent by email.main (step 2 of 2); no receipt confirms that sms.main")
	wantBadges(t, page, "good: sent", "doubt: unconfirmed", "good: sent")
}

type slowAttempts struct {
	dashboard.Inspector
	counts []waiting.Slow
}

func (s slowAttempts) CountSlow(context.Context, time.Duration) ([]waiting.Slow, error) {
	return s.counts, nil
}

func TestOverview_AttemptsThatHangAfterARecovery(t *testing.T) {
	t.Parallel()
	own := waiting.Slow{Tenant: calls.DefaultTenant, Type: "receipt", Channel: "email", Account: "main", Deliveries: 8, Since: time.Now().Add(-200 * time.Second)}
	foreign := own
	foreign.Tenant = "bank"
	for name, tc := range map[string]struct {
		slow  waiting.Slow
		state alarm.AccountState
		scope calls.Scope
		want  string
	}{
		"working account":               {own, alarm.AccountWorking, calls.ScopeRead, "doubt: 8 email deliveries have been in flight for up to 3 min"},
		"stalled account":               {own, alarm.AccountStalled, calls.ScopeRead, "bad: email.main stopped sending"},
		"other tenant":                  {foreign, alarm.AccountWorking, calls.ScopeRead, "good: No problems detected"},
		"other tenant, for an operator": {foreign, alarm.AccountWorking, calls.ScopeMetrics, "doubt: 8 email deliveries across all tenants"},
	} {
		f := newFake(t)
		f.accounts = []alarm.AccountView{{Channel: "email", Name: "main", State: tc.state}}
		cfg := configWithKey(f, calls.Key{Scopes: []calls.Scope{calls.ScopeRead, tc.scope}})
		cfg.Inspector = slowAttempts{cfg.Inspector, []waiting.Slow{tc.slow}}
		s := newSite(cfg)
		s.submitForm(t, "/", "", url.Values{"key": {apiKey}})
		var got []string
		eventually(t, func() bool {
			got = alertsOf(s.get(t, "/"))
			return len(got) == 1 && strings.HasPrefix(got[0], tc.want)
		}, func() string { return name + ": " + strings.Join(got, "\n") })
	}
}

func TestOverview_SlowAttemptsOfAForbiddenType(t *testing.T) {
	t.Parallel()
	allowed := waiting.Slow{Tenant: calls.DefaultTenant, Type: "receipt", Channel: "email", Account: "main", Deliveries: 2, Since: time.Now().Add(-time.Minute)}
	forbidden := allowed
	forbidden.Type = "login_code"
	cfg := configWithKey(newFake(t), calls.Key{Scopes: []calls.Scope{calls.ScopeRead}, Types: []string{"receipt"}})
	cfg.Inspector = slowAttempts{cfg.Inspector, []waiting.Slow{allowed, forbidden}}
	s := newSite(cfg)
	s.submitForm(t, "/", "", url.Values{"key": {apiKey}})
	s.awaitText(t, "/", "have been in flight").wantText(t, http.StatusOK, "2 email deliveries have been in flight")
}

func TestOverview_HangThenRecovery(t *testing.T) {
	testkit.RequireThorough(t) // a hang is reported after half a minute
	t.Parallel()
	s := startShop(t)
	site := s.signIn(t)
	s.providers.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultHang}})
	for i := range 3 {
		s.enqueue(apiKey, "statement", fmt.Sprint("hung", i))
	}
	site.awaitText(t, "/", "nothing has been tried since", "send a message through this account")
	s.providers.SetFaults(nil)
	s.send("statement", "next", "u_9", emailTo("ann@example.com"))
	site.awaitText(t, "/", "3 email deliveries have been in flight", "email.main working")
}

func TestOverview_AccountThatWasNotTriedSince(t *testing.T) {
	t.Parallel()
	earlier := time.Now().Add(-200 * time.Second)
	const untried = "last attempt began 3 min ago, and nothing has been tried since. If the problem is fixed, send a "
	for name, tc := range map[string]struct {
		account alarm.AccountView
		want    string
	}{
		"stalled":     {alarm.AccountView{State: alarm.AccountStalled, TriedAt: earlier}, untried + "message through"},
		"rejecting":   {alarm.AccountView{State: alarm.AccountRejecting, TriedAt: earlier}, untried + "few messages through"},
		"still tried": {alarm.AccountView{State: alarm.AccountStalled, TriedAt: time.Now().Add(time.Hour)}, ""},
		"paused":      {alarm.AccountView{State: alarm.AccountStalled, TriedAt: earlier, Paused: true}, ""},
		"throttled":   {alarm.AccountView{State: alarm.AccountStopped, TriedAt: earlier, Until: time.Now().Add(time.Hour)}, ""},
	} {
		f := newFake(t)
		tc.account.Channel = notifier.ChannelEmail
		f.accounts = []alarm.AccountView{tc.account}
		got := newSite(f.config()).get(t, "/").text("h1")
		if !strings.Contains(got, tc.want) || strings.Contains(got, "tried since") != (tc.want != "") {
			t.Errorf("%s: got %q, want the advice %q", name, got, tc.want)
		}
	}
}

func TestAccount_Paused(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	site := s.signIn(t)
	s.send("statement", "k", "u_1", emailTo("ann@example.com"))
	s.callAPI(t, apiKey, http.MethodPost, "/v1/pauses", `{"type": "news"}`, &struct{}{})
	site.get(t, "/").wantText(t, http.StatusOK, "email.main working")
	var pause notifier.Pause
	s.callAPI(t, apiKey, http.MethodPost, "/v1/pauses", `{"channel": "email", "account": "main"}`, &pause)
	site.awaitText(t, "/", "email.main paused", "sms.main nothing sent yet")
	wantBadges(t, site.get(t, "/accounts?id=email.main"), "doubt: paused")
	s.callAPI(t, apiKey, http.MethodDelete, "/v1/pauses/"+pause.ID, "", &struct{}{})
	site.awaitText(t, "/", "email.main working")
}

type countedFanouts struct {
	calls.Fanouts
	counts map[notifier.State]int
}

func (c countedFanouts) Progress(context.Context, *fanout.Fanout) (*fanout.Progress, error) {
	p := &fanout.Progress{Counts: map[notifier.State]int{}}
	p.Add(fanout.Progress{Counts: c.counts})
	return p, nil
}

func TestFanouts_OutcomeWhenFinished(t *testing.T) {
	t.Parallel()
	for want, counts := range map[string]map[notifier.State]int{
		"bad: failed":          {"rejected": 5, "suppressed": 1},
		"doubt: partly failed": {"sent": 8, "expired": 2},
		"doubt: possibly lost": {"sent": 1, "unknown": 4},
		"quiet: nothing sent":  {"suppressed": 5},
		"good: finished":       {"sent": 50, "delivered": 45, "rejected": 5, "suppressed": 30},
	} {
		cfg := newIncidentFake(t, time.Now()).config()
		cfg.Calls.Fanouts = countedFanouts{cfg.Calls.Fanouts, counts}
		if got := badgesOf(newSite(cfg).get(t, "/fanouts"))[0]; got != want {
			t.Errorf("%v: got %q, want %q", counts, got, want)
		}
	}
}

func TestFanout_UploadsWithDifferentSendTimes(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	site := s.signIn(t)
	day := func(n int) time.Time { return time.Now().UTC().Add(time.Duration(n) * 24 * time.Hour) }
	for key, days := range map[string][]int{"rising": {2, 3}, "falling": {3, 2}} {
		for i, n := range days {
			body := fmt.Sprintf(`{"key": %q, "type": "news", "send_at": %q, "recipients": [{"recipient": "u_%d", "to": %s}]}`,
				key, day(n).Format(time.RFC3339), i, emailTo("ann@example.com"))
			s.callAPI(t, apiKey, http.MethodPost, "/v1/fanouts", body, &struct{}{})
		}
	}
	next := day(2).Format("2 Jan")
	site.awaitText(t, "/fanouts", "rising scheduled next send "+next, "falling scheduled next send "+next)
}
