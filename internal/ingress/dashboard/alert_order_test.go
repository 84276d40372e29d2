package dashboard_test

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/policy"
)

func wantAlertPrefixes(t *testing.T, overview response, want ...string) {
	t.Helper()
	if got := alertsOf(overview); !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("got the alerts %q, want %q", got, want)
	}
}

func smsAccount(name string, state alarm.AccountState) alarm.AccountView {
	return alarm.AccountView{Channel: notifier.ChannelSMS, Name: name, State: state}
}

// A failover is only advisory, but retries that wait on the same account must stay visible.
func TestOverview_AccountTakesSeverityOfItsEffects(t *testing.T) {
	t.Parallel()
	f, now := newFake(t), time.Now()
	account := smsAccount("main", alarm.AccountStopped)
	account.FailedOverTo = "backup"
	account.RetriesDeferredSince = now
	f.accounts = []alarm.AccountView{account}
	f.unresolved = []ledger.UnresolvedGroup{{Type: "price_drop", State: notifier.StateUnknown, Count: 2, Hour: now, Oldest: now}}
	wantAlertPrefixes(t, countedOverview(t, f), "doubt: sms.main stopped", "doubt: 2 price_drop")
}

func TestOverview_NestsTypeBelowItsOwnAccount(t *testing.T) {
	t.Parallel()
	stoppedEmail := alarm.AccountView{Channel: notifier.ChannelEmail, Name: "main", State: alarm.AccountStopped}
	for name, tc := range map[string]struct {
		channels string
		accounts []alarm.AccountView
		want     []string
	}{
		"named account stopped, another works": {"[{channel: sms, account: codes}]",
			[]alarm.AccountView{smsAccount("main", alarm.AccountWorking), smsAccount("codes", alarm.AccountStopped)},
			[]string{"bad: sms.codes stopped"}},
		"another channel stopped": {"[sms]",
			[]alarm.AccountView{stoppedEmail},
			[]string{"bad: email.main stopped", "bad: code is failing on sms"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake(t)
			f.policies, _ = policy.Load(fstest.MapFS{
				"policies/code.yaml":      {Data: []byte("order: send_first\nexpires_after: 1h\nchannels: " + tc.channels + "\n")},
				"templates/code/sms.yaml": {Data: []byte("text: Hi\n")},
			}, "policies")
			f.accounts = tc.accounts
			cfg := f.config()
			cfg.Engine = talliedEngine{cfg.Engine, failingTypes{"code": notifier.ReasonTooLate}}
			overview := newSite(cfg).get(t, "/")
			wantAlertPrefixes(t, overview, tc.want...)
			overview.wantText(t, http.StatusOK, "code is failing on sms")
		})
	}
}

// countedOverview returns the overview after the unresolved deliveries have been counted.
func countedOverview(t *testing.T, f *fake) response {
	t.Helper()
	s := newSite(f.config())
	s.get(t, "/attention")
	return s.get(t, "/")
}

// Only send_first deliveries are listed as expired, so they stay visible even if their type is claim_first now.
func TestOverview_ShowsLossAfterChangeOfGuarantee(t *testing.T) {
	t.Parallel()
	f, now := newFake(t), time.Now()
	for _, name := range []string{"a", "b", "c", "d"} {
		f.accounts = append(f.accounts, smsAccount(name, alarm.AccountStopped))
	}
	f.unresolved = []ledger.UnresolvedGroup{{Type: "price_drop", State: notifier.StateExpired, Reason: notifier.ReasonTooLate, Count: 2, Hour: now, Oldest: now}}
	if visible := countedOverview(t, f).visibleText("section"); !strings.Contains(visible, "2 price_drop deliveries expired") {
		t.Errorf("the loss is not visible in: %s", visible)
	}
}

func TestOverview_MergedAlertCoversAllItsGroups(t *testing.T) {
	t.Parallel()
	f, now := newFake(t), time.Now()
	f.unresolved = []ledger.UnresolvedGroup{
		{Type: "price_drop", State: notifier.StateUnknown, Count: 2, Hour: now, Oldest: now},
		{Type: "weekly_digest", State: notifier.StateUnknown, Count: 5, Hour: now, Oldest: now, More: true},
	}
	overview := countedOverview(t, f)
	wantAlertPrefixes(t, overview, "doubt: At least 7 deliveries of weekly_digest and price_drop")
	if got := overview.link("Review"); got != "/attention" {
		t.Errorf("the alert links to %q, want the groups of all types", got)
	}
}

type unreadyNode struct{ calls.Health }

func (unreadyNode) CheckReady() error { return errors.New("disk full") }

// fixedProblems is a ready node whose /statusz reports these problems.
type fixedProblems struct {
	calls.Health
	problems []status.Problem
}

func (p fixedProblems) Problems() []status.Problem { return slices.Clone(p.problems) }

func TestOverview_OutagesOutrankCapPause(t *testing.T) {
	t.Parallel()
	stalled := status.New(status.WaitingForStoppedAccount, status.Subject{Account: account.Key{Channel: notifier.ChannelSMS, Name: "main"}})
	for name, health := range map[string]calls.Health{
		"node is not ready":           unreadyNode{&fake{}},
		"/statusz reports an account": fixedProblems{&fake{}, []status.Problem{stalled}},
	} {
		f := newFake(t)
		f.pauses = []notifier.Pause{{ID: "pau_1", Type: "price_drop", Tenant: "default", Cause: notifier.PauseCap}}
		cfg := f.config()
		cfg.Calls.Health = health
		if got := alertsOf(newSite(cfg).get(t, "/")); len(got) != 2 || !strings.HasPrefix(got[1], "bad: price_drop is paused") {
			t.Errorf("%s: got the alerts %q, want the pause as the second of two", name, got)
		}
	}
}

func TestOverview_ReportsUnreadablePauseToSupport(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.degraded = degradations(status.Paused)
	cfg := configWithKey(f, calls.Key{Scopes: []calls.Scope{calls.ScopeSupport}})
	cfg.Calls.Backend = unreadablePauses{f}
	newSite(cfg).submitForm(t, "/", "", url.Values{"key": {apiKey}}).wantText(t, http.StatusOK, "A pause is active")
}

func TestOverview_ShowsNodeWarningsBesideBrokenAccounts(t *testing.T) {
	t.Parallel()
	f, now := newFake(t), time.Now()
	for _, name := range []string{"a", "b", "c", "d"} {
		f.accounts = append(f.accounts, smsAccount(name, alarm.AccountStopped))
	}
	f.degraded = degradations(status.ReloadFailed, status.RestartRequired, status.CertificateExpiring, status.LogFailing, status.JobFailing, status.RedisConfig)
	f.unresolved = []ledger.UnresolvedGroup{{Type: "price_drop", State: notifier.StateUnknown, Count: 2, Hour: now, Oldest: now}}
	visible := countedOverview(t, f).visibleText("section")
	for _, p := range f.degraded {
		if !strings.Contains(visible, p.Summary) {
			t.Errorf("%s is not visible in: %s", p.Component(), visible)
		}
	}
	if strings.Contains(visible, "2 price_drop deliveries") {
		t.Errorf("the unknown claim_first outcomes are not collapsed in: %s", visible)
	}
}
