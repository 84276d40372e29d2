package dashboard_test

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

// monitoredFake is a fake whose queue a real status.Monitor judges.
type monitoredFake struct {
	*fake
	queue    status.Queue
	queueErr error
}

func (m *monitoredFake) Queue(context.Context) (status.Queue, error) { return m.queue, m.queueErr }

func (m *monitoredFake) Problems() []status.Problem {
	monitor := status.NewMonitor(m, slog.New(slog.DiscardHandler))
	_ = monitor.Check(context.Background()) // Problems reports the error
	return slices.Concat(m.fake.Problems(), monitor.Problems())
}

// alertsOf returns the overview's alerts, each as its tone and text.
func alertsOf(overview response) (alerts []string) {
	for _, div := range overview.findElements("div") {
		if classes := strings.Fields(attr(div, "class")); slices.Contains(classes, "alert") {
			alerts = append(alerts, classes[len(classes)-1]+": "+textOf(div))
		}
	}
	return alerts
}

// In each case, the overview has exactly one alert.
func TestOverview_AgreesWithStatusz(t *testing.T) {
	t.Parallel()
	const (
		sms     = notifier.ChannelSMS
		healthy = "good: No problems detected"
		overdue = "bad: Deliveries of sms.main with high priority are overdue by 10m"
	)
	now := time.Now()
	own := &alarm.AccountView{}
	working := &alarm.AccountView{BelongsToSite: true}
	holding := &alarm.AccountView{BelongsToSite: true, Outage: time.Hour, HoldsRetries: true, RetriesDeferredSince: now.Add(-time.Hour)}
	partlyDown := &alarm.AccountView{BelongsToSite: true, HoldsRetries: true, PartlyDown: true, RetriesDeferredSince: now.Add(-time.Hour)}
	const manyFail = "bad: sms.main: many requests to the provider fail. Held retries are sent automatically after the provider recovers; " +
		"until then, pause the claim_first types that can wait."
	throttled := &alarm.AccountView{State: alarm.AccountStopped, Why: notifier.ReasonThrottled, Outage: time.Hour}
	overQuota := &alarm.AccountView{State: alarm.AccountStopped, Why: notifier.ReasonThrottled, Outage: time.Hour, BelongsToSite: true}
	capPause := []notifier.Pause{{ID: "p1", Cause: notifier.PauseCap, Type: "login_code", Tenant: "acme"}}
	codes := []notifier.Priority{notifier.PriorityHigh}
	newsletter := []notifier.Priority{notifier.PriorityBulk}
	both := slices.Concat(codes, newsletter)
	for _, c := range []struct {
		name    string
		account *alarm.AccountView
		// late lists the lanes that have been due for ten minutes.
		late   []notifier.Priority
		pauses []notifier.Pause
		err    error
		// reader is the tenant of a key with only the read scope. Otherwise the caller is an operator.
		reader string
		want   string
	}{
		{name: "overdue codes", account: working, late: codes, want: overdue},
		{name: "overdue codes for the site's reader", account: working, late: codes, reader: "default", want: "bad: Deliveries on sms are overdue"},
		{name: "overdue codes for a customer", account: working, late: codes, reader: "acme", want: healthy},
		{name: "a newsletter", account: working, late: newsletter, want: healthy},
		{name: "a tenant's overdue account", account: own, late: both, want: overdue},
		{name: "another tenant's overdue account", account: own, late: codes, reader: "default", want: healthy},
		{name: "a tenant's paused account", account: &alarm.AccountView{Paused: true}, late: codes, want: healthy},
		{name: "a tenant's throttled account", account: throttled, late: codes, want: "doubt: sms.main stopped"},
		{name: "a daily quota", account: overQuota, late: both, want: "bad: sms.main stopped"},
		{name: "held retries", account: holding, late: both, want: "again. Once the provider works, send any message through the account to release its held retries sooner. View"},
		{name: "a partial outage", account: partlyDown, want: manyFail},
		{name: "a partial outage for the site's reader", account: partlyDown, reader: "default", want: manyFail},
		{name: "an unconfigured account", late: both, want: "bad: sms.main: deliveries need this account"},
		{name: "a cap's pause", account: working, pauses: capPause, want: "bad: login_code is paused for tenant acme"},
		{name: "the reader's pause", account: working, pauses: capPause, reader: "acme", want: "bad: A frequency cap has paused a message type"},
		{name: "another tenant's pause", account: working, pauses: capPause, reader: "default", want: healthy},
		{name: "a failed check", account: working, err: errors.New("timeout"), want: "The status check did not finish"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFake(t)
			f.pauses = c.pauses
			queue := status.Queue{Lanes: map[notifier.Lane]time.Time{}, Pauses: c.pauses}
			for _, priority := range c.late {
				queue.Lanes[notifier.Lane{Channel: sms, Account: "main", Priority: priority}] = time.Now().Add(-10 * time.Minute)
			}
			main := account.Key{Channel: sms, Name: "main"}
			if c.account == nil {
				f.degraded = []status.Problem{status.New(status.AccountMissing, status.Subject{Account: main})}
			} else {
				view := *c.account
				view.Channel, view.Name = main.Channel, main.Name
				view.State = cmp.Or(view.State, alarm.AccountWorking)
				f.accounts = []alarm.AccountView{view}
				queue.Accounts = map[account.Key]alarm.AccountView{main: view}
			}
			key := calls.Key{Name: "user", Tenant: c.reader, Scopes: []calls.Scope{calls.ScopeRead}, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("key")))}
			if c.reader == "" {
				key.Tenant = calls.DefaultTenant
				key.Scopes = append(key.Scopes, calls.ScopeOperate)
			}
			cfg := f.config(key)
			cfg.Calls.Health = &monitoredFake{f, queue, c.err}
			got := alertsOf(newSite(cfg).submitForm(t, "/", "", url.Values{"key": {"key"}}))
			if len(got) != 1 || !strings.Contains(got[0], c.want) {
				t.Errorf("got %q, want only %q", got, c.want)
			}
		})
	}
}

func TestAccountState_BesideAPartialOutage(t *testing.T) {
	t.Parallel()
	view := alarm.AccountView{Channel: notifier.ChannelSMS, Name: "main", State: alarm.AccountWorking}
	f := newFake(t)
	f.accounts = []alarm.AccountView{view, {Channel: notifier.ChannelSMS, Name: "other", State: alarm.AccountWorking}}
	judged := alarm.AccountView{BelongsToSite: true, HoldsRetries: true, PartlyDown: true}
	queue := status.Queue{Accounts: map[account.Key]alarm.AccountView{{Channel: view.Channel, Name: view.Name}: judged}}
	cfg := f.config()
	cfg.Calls.Health = &monitoredFake{fake: f, queue: queue}
	newSite(cfg).get(t, "/accounts?id=sms.other").wantText(t, http.StatusOK, "working")
}

func TestAccountState_WhileRetriesAreHeld(t *testing.T) {
	t.Parallel()
	view := alarm.AccountView{Channel: notifier.ChannelSMS, Name: "main", State: alarm.AccountWorking, RetriesDeferredSince: time.Now()}
	for want, partlyDown := range map[string]bool{"retries waiting": false, "many requests fail": true} {
		f := newFake(t)
		f.accounts = []alarm.AccountView{view}
		judged := alarm.AccountView{BelongsToSite: true, HoldsRetries: true, PartlyDown: partlyDown}
		queue := status.Queue{Accounts: map[account.Key]alarm.AccountView{{Channel: view.Channel, Name: view.Name}: judged}}
		cfg := f.config()
		cfg.Calls.Health = &monitoredFake{fake: f, queue: queue}
		s := newSite(cfg)
		for _, path := range []string{"/", "/accounts?id=sms.main"} {
			page := s.get(t, path).text("main")
			if !strings.Contains(page, want) || strings.Contains(page, "working") || strings.Contains(page, "any message") {
				t.Errorf("%s: got %q, want the state %q and no advice to send a message", path, page, want)
			}
		}
	}
}

// refusedSenders counts ten login codes whose sender has just been refused.
type refusedSenders struct{}

func (refusedSenders) Tallies(_ context.Context, series tally.Series, _ time.Time, _ time.Duration) ([]ledger.Tally, error) {
	if series != tally.Outcomes(calls.DefaultTenant) {
		return nil, nil
	}
	return []ledger.Tally{{
		From: time.Now(), Type: "login_code", Channel: notifier.ChannelEmail, Metric: tally.Failed, Reason: notifier.ReasonBadCredentials, Count: 10,
	}}, nil
}

func TestOverview_RefusedSender(t *testing.T) {
	t.Parallel()
	cfg := newFake(t).config()
	cfg.Engine = talliedEngine{cfg.Engine, refusedSenders{}}
	overview := newSite(cfg).get(t, "/")
	if got := overview.text("h1"); !strings.Contains(got, "their sender, destination or key is refused") {
		t.Errorf("got %q, want the refused sender", got)
	}
	if got := overview.link("View deliveries"); !strings.Contains(got, "pending") {
		t.Errorf("the link %q omits the waiting deliveries", got)
	}
}

// Without details, the problems of two accounts look the same.
func TestOverview_ShowsEqualSummariesOnce(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	for _, name := range []string{"a", "b"} {
		f.degraded = append(f.degraded, status.New(status.CallbacksRefused, status.Subject{Account: account.Key{Channel: notifier.ChannelSMS, Name: name}}))
	}
	for scope, want := range map[calls.Scope]int{calls.ScopeRead: 1, calls.ScopeOperate: 2} {
		s := signInToFake(t, f, calls.Key{Scopes: []calls.Scope{calls.ScopeRead, scope}})
		if got := alertsOf(s.get(t, "/")); len(got) != want {
			t.Errorf("with the scope %s: got %q, want %d alerts", scope, got, want)
		}
	}
}

func (*monitoredFake) PossibleRenames(context.Context) (map[string][]string, error) { return nil, nil }
