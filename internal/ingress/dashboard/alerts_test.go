package dashboard_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/internal/storage/waiting"
)

func TestOverview_StoppedAccount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testStoppedAccount)
}

func testStoppedAccount(t *testing.T) {
	f, now := newFake(t), time.Now()
	stopped := func(ch notifier.Channel) alarm.AccountView {
		return alarm.AccountView{Channel: ch, Name: "main", State: alarm.AccountStopped, Why: notifier.ReasonBreaker, LastResponse: "503"}
	}
	f.accounts = []alarm.AccountView{stopped(notifier.ChannelEmail), stopped(notifier.ChannelSMS)}
	f.waiting = map[string][]waiting.Count{"sms.main": {{Tenant: "default", Type: "login_code", Deliveries: 56}}}
	for _, ch := range []notifier.Channel{notifier.ChannelEmail, notifier.ChannelSMS} {
		f.addNotification(notifier.Notification{Type: "login_code", Recipient: "u_" + string(ch), AcceptedAt: now},
			notifier.DeliveryState{Channel: ch, Account: "main", State: notifier.StatePending, Reason: notifier.ReasonBreaker})
	}
	s := newSite(f.config())
	overview := s.get(t, "/")
	const want = "sms.main stopped sending: the provider is unavailable. 56 deliveries are waiting. Last response: 503"
	if got := overview.text("h1"); got != want {
		t.Errorf("got %q first, want %q", got, want)
	}
	account := s.get(t, overview.link("View account"))
	account.wantText(t, http.StatusOK, "sms.main stopped", "The provider is unavailable.", "Last response: 503")
	if got := account.countRows(); got != 0 {
		t.Errorf("the account's page lists %d notifications, want only a link", got)
	}
	pending := s.get(t, account.link("View pending notifications"))
	pending.wantText(t, http.StatusOK, "u_sms")
	if got := pending.countRows(); got != 1 {
		t.Errorf("the link lists %d notifications, want 1", got)
	}
	s.get(t, "/accounts?id=sms.other").wantText(t, http.StatusNotFound, "no such account")

	f.waiting["sms.main"] = append(f.waiting["sms.main"], waiting.Count{Tenant: "acme", Type: "invoice", Deliveries: 4})
	newSite(f.config()).get(t, "/").wantText(t, http.StatusOK, "60 deliveries are waiting across all tenants", "Affects login_code (56 waiting) 56")
}

func TestOverview_SortsAlertsByHarm(t *testing.T) {
	t.Parallel()
	f, now := newFake(t), time.Now()
	for i := range 5 {
		f.accounts = append(f.accounts, alarm.AccountView{Channel: notifier.ChannelEmail, Name: fmt.Sprint("a", i), State: alarm.AccountStalled})
	}
	f.accounts = append(f.accounts, alarm.AccountView{Channel: notifier.ChannelSMS, Name: "quiet", State: alarm.AccountWorking, RetriesDeferredSince: now})
	ended := func(n int64, typ string, state notifier.State, reason notifier.Reason) ledger.UnresolvedGroup {
		return ledger.UnresolvedGroup{Type: typ, State: state, Reason: reason, Count: n, Hour: now, Oldest: now}
	}
	f.unresolved = []ledger.UnresolvedGroup{
		ended(70, "order_shipped", notifier.StateRejected, notifier.ReasonInvalidAddress),
		ended(60, "order_shipped", notifier.StateSuppressed, notifier.ReasonSuppression),
		ended(80, "weekly_digest", notifier.StateUnknown, notifier.ReasonReplyLost),
		ended(2, "order_shipped", notifier.StateUnknown, notifier.ReasonReplyLost),
		ended(49, "login_code", notifier.StateExpired, notifier.ReasonTooLate),
	}
	page := newSite(f.config()).get(t, "/").text("main")
	rest := page
	for _, want := range []string{
		"email.a4 stopped sending", "sms.quiet", "49 login_code deliveries expired", "2 order_shipped",
		"130 order_shipped deliveries had an invalid or suppressed address", "1 more", "80 weekly_digest",
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing or out of order in:\n%s", want, page)
		}
	}
}

func TestOverview_FailingReceivers(t *testing.T) {
	t.Parallel()
	for receivers, want := range map[int]string{
		0: "bad: webhook.main stopped sending",
		1: "doubt: webhook.main: a receiver is failing. Last response: 503",
		3: "doubt: webhook.main: several receivers are failing. Last response: 503",
	} {
		f := newFake(t)
		f.accounts = []alarm.AccountView{{
			Channel: notifier.ChannelWebhook, Name: "main", State: alarm.AccountStopped, Why: notifier.ReasonBreaker,
			LastResponse: "503", FailingReceivers: receivers,
		}}
		if got := alertsOf(newSite(f.config()).get(t, "/")); len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("%d receivers: got %q, want only %q", receivers, got, want)
		}
	}
}

// failingTypes counts ten recent failures of each type on SMS, with the given reason.
type failingTypes map[string]notifier.Reason

func (f failingTypes) Tallies(_ context.Context, series tally.Series, _ time.Time, _ time.Duration) (all []ledger.Tally, err error) {
	if series != tally.Outcomes(calls.DefaultTenant) {
		return nil, nil
	}
	for typ, reason := range f {
		all = append(all, ledger.Tally{From: time.Now(), Type: typ, Channel: notifier.ChannelSMS, Metric: tally.Failed, Reason: reason, Count: 10})
	}
	return all, nil
}

func TestOverview_OneAlertPerOutage(t *testing.T) {
	t.Parallel()
	account := func(name string, state alarm.AccountState) alarm.AccountView {
		return alarm.AccountView{Channel: notifier.ChannelSMS, Name: name, State: state}
	}
	stopped := account("main", alarm.AccountStopped)
	stopped.RetriesDeferredSince = time.Now()
	throttled := stopped
	throttled.Why = notifier.ReasonThrottled
	later := stopped
	later.Since = time.Now().Add(5 * time.Minute) // the fake's failures are current
	partly := account("main", alarm.AccountPartlyFailing)
	const (
		outage  = "bad: sms.main stopped sending"
		paused  = "bad: price_drop is paused"
		failing = "bad: login_code is failing on sms"
	)
	for name, tc := range map[string]struct {
		accounts []alarm.AccountView
		failing  failingTypes
		want     []string
		affects  string
	}{
		"types that the outage explains": {[]alarm.AccountView{stopped}, failingTypes{"login_code": notifier.ReasonTooLate, "appointment": notifier.ReasonBreaker},
			[]string{outage, paused}, "Affects appointment, login_code and retries"},
		"rejected content": {[]alarm.AccountView{stopped}, failingTypes{"login_code": notifier.ReasonBadContent},
			[]string{outage, paused, failing}, "Affects retries"},
		"another account works": {[]alarm.AccountView{stopped, account("other", alarm.AccountWorking)}, failingTypes{"login_code": notifier.ReasonTooLate},
			[]string{outage, paused, failing}, "Affects retries"},
		"failures before the outage": {[]alarm.AccountView{later}, failingTypes{"login_code": notifier.ReasonTooLate},
			[]string{outage, paused, failing}, "Affects retries"},
		"a refused sender": {[]alarm.AccountView{partly}, failingTypes{"login_code": notifier.ReasonTooLate, "appointment": notifier.ReasonBadCredentials},
			[]string{outage, paused, failing}, "Affects appointment"},
		"rate limit": {[]alarm.AccountView{throttled}, failingTypes{"login_code": notifier.ReasonTooLate},
			[]string{paused, failing, "doubt: sms.main stopped sending"}, "Affects retries"},
		"recovered": {[]alarm.AccountView{account("main", alarm.AccountWorking)}, failingTypes{"login_code": notifier.ReasonTooLate},
			[]string{paused, failing}, ""},
	} {
		f := newFake(t)
		f.accounts = tc.accounts
		f.pauses = []notifier.Pause{{ID: "pau_1", Type: "price_drop", Tenant: "default", Cause: notifier.PauseCap}}
		cfg := f.config()
		cfg.Engine = talliedEngine{cfg.Engine, tc.failing}
		overview := newSite(cfg).get(t, "/")
		if got := alertsOf(overview); !slices.EqualFunc(got, tc.want, strings.HasPrefix) {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
		overview.wantText(t, http.StatusOK, tc.affects, "login_code is failing on sms")
	}
}

func TestOverview_MergesRoutineAlertsButShowsLosses(t *testing.T) {
	t.Parallel()
	f, now := newFake(t), time.Now()
	add := func(n int64, typ string, state notifier.State, reason notifier.Reason) {
		f.unresolved = append(f.unresolved, ledger.UnresolvedGroup{Type: typ, State: state, Reason: reason, Count: n, Hour: now, Oldest: now})
	}
	var want []string
	for i, typ := range []string{"appointment", "login_code", "order_shipped", "receipt", "removed"} {
		add(int64(9-i), typ, notifier.StateDead, notifier.ReasonAttemptsUsed)
		add(int64(9-i), typ, notifier.StateRejected, notifier.ReasonInvalidAddress)
		add(1, typ, notifier.StateSuppressed, notifier.ReasonSuppression)
		want = append(want, fmt.Sprint(9-i, " ", typ, " deliveries ran out of attempts"))
	}
	add(2, "price_drop", notifier.StateUnknown, notifier.ReasonReplyLost)
	add(1, "weekly_digest", notifier.StateUnknown, notifier.ReasonTimeOut)
	want = append(want, "40 deliveries of appointment, login_code and 3 other types had an invalid or suppressed address", "1 more")
	s := newSite(f.config())
	s.get(t, "/attention") // waits for the count
	overview := s.get(t, "/")
	visible := overview.visibleText("section")
	for _, text := range want {
		if !strings.Contains(visible, text) {
			t.Errorf("%q is not visible in: %s", text, visible)
		}
	}
	overview.wantText(t, http.StatusOK, "1 more 3 deliveries of price_drop and weekly_digest have an unknown outcome")
	if got := alertsOf(overview); len(got) != 7 {
		t.Errorf("got %q, want 7 alerts", got)
	}
}

func TestOverview_UnusedFallbackIsNotSkipped(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	count := func(n int64, state notifier.State, reason notifier.Reason) {
		f.tallies = append(f.tallies, ledger.Tally{From: time.Now(), Type: "login_code", State: state, Reason: reason, Count: n})
	}
	count(126, notifier.StatePending, "")
	count(63, notifier.StateSent, "")
	count(62, notifier.StateSuppressed, notifier.ReasonGaveUp)
	count(1, notifier.StateSuppressed, notifier.ReasonCapped)
	overview := newSite(f.config()).get(t, "/")
	overview.wantText(t, http.StatusOK, "Sent 63 98.4% of deliveries", "Skipped 1 1.6% of deliveries",
		"126 deliveries created and 64 finished in this range, plus 62 bypassed route steps Type")
}

func TestOverview_FailedCheckIsNotCollapsed(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	for i := range 5 {
		f.accounts = append(f.accounts, smsAccount(fmt.Sprint("a", i), alarm.AccountStopped))
	}
	cfg := f.config()
	cfg.Calls.Backend = unreadablePauses{cfg.Calls.Backend}
	if got := newSite(cfg).get(t, "/").visibleText("section"); !strings.Contains(got, "Pauses could not be read") {
		t.Errorf("the failed check is not visible in: %s", got)
	}
}
