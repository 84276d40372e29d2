package dashboard_test

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

// stoppedSearch finds no unresolved deliveries before it stops.
type stoppedSearch struct {
	dashboard.Inspector
	query admin.UnresolvedQuery
	at    time.Time
}

func (s stoppedSearch) SearchUnresolved(context.Context, string) (admin.UnresolvedGroups, error) {
	return admin.UnresolvedGroups{StoppedAt: s.at, Stops: map[admin.UnresolvedQuery]time.Time{s.query: s.at}}, nil
}

func TestUnresolved_StoppedSearch(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, c := range []struct {
		name      string
		stoppedAt time.Time
		failed    string // the type that had a failure
		headline  string
	}{
		{"complete search", time.Time{}, "receipt", "No problems detected"},
		{"within the last day", now.Add(-23 * time.Hour), "receipt", "The search for unresolved deliveries stopped at its limit, and covers only the last 23 h"},
		{"within the last day, without a send_first failure", now.Add(-23 * time.Hour), "price_drop", "No problems detected"},
		{"over a day ago", now.Add(-25 * time.Hour), "receipt", "No problems detected"},
	} {
		t.Run(c.name, func(t *testing.T) {
			rejection := newExpiries(c.failed, time.Minute)
			rejection.count.Reason = notifier.ReasonRefused
			cfg := newFake(t).config()
			cfg.Engine = talliedEngine{cfg.Engine, rejection}
			cfg.Inspector = stoppedSearch{Inspector: cfg.Inspector, query: admin.UnresolvedQuery{State: notifier.StateRejected}, at: c.stoppedAt}
			s := newSite(cfg)
			overview := s.get(t, "/")
			if got := overview.text("h1"); got != c.headline {
				t.Errorf("got the headline %q, want %q", got, c.headline)
			}
			if strings.Contains(overview.text("main"), "≥ 0") {
				t.Errorf("a count of zero is qualified: %s", overview.text("main"))
			}
			complete := c.stoppedAt.IsZero()
			attention := s.get(t, "/attention").text("main")
			for claim, page := range map[string]string{"No finished delivery needs attention": overview.text("main"), "No deliveries need attention": attention} {
				if strings.Contains(page, claim) != complete {
					t.Errorf("want %q only after a complete search, got: %s", claim, page)
				}
			}
			if strings.Contains(attention, "The search stopped at its limit") == complete {
				t.Errorf("want a notice only after a stopped search, got: %s", attention)
			}
			if !complete {
				s.get(t, s.get(t, "/attention").link("search for failed deliveries")).wantText(t, http.StatusOK, "No notifications found")
			}
		})
	}
}

func TestUnresolved_StoppedQueryMustSelectTheFailure(t *testing.T) {
	t.Parallel()
	expired := admin.UnresolvedQuery{State: notifier.StateExpired}
	capped := admin.UnresolvedQuery{Reason: notifier.ReasonCapped}
	suppressed := admin.UnresolvedQuery{Reason: notifier.ReasonSuppression}
	for _, c := range []struct {
		name      string
		stopped   admin.UnresolvedQuery
		state     notifier.State
		reason    notifier.Reason
		wantAlert bool
	}{
		{"expiry behind expiries", expired, notifier.StateExpired, notifier.ReasonTooLate, true},
		{"capped behind capped", capped, notifier.StateSuppressed, notifier.ReasonCapped, true},
		{"expiry behind unsubscribes", suppressed, notifier.StateExpired, notifier.ReasonTooLate, false},
		{"rejection behind capped", capped, notifier.StateRejected, notifier.ReasonRefused, false},
		{"only unsubscribes", suppressed, notifier.StateSuppressed, notifier.ReasonSuppression, false},
	} {
		f := newFake(t)
		f.tallies = []ledger.Tally{{From: time.Now(), Type: "receipt", Channel: notifier.ChannelEmail, State: c.state, Reason: c.reason, Count: 1}}
		cfg := f.config()
		cfg.Inspector = stoppedSearch{Inspector: cfg.Inspector, query: c.stopped, at: time.Now().Add(-time.Hour)}
		if got := newSite(cfg).get(t, "/").text("h1"); strings.Contains(got, "stopped at its limit") != c.wantAlert {
			t.Errorf("%s: got %q, want an alert = %t", c.name, got, c.wantAlert)
		}
	}
}

func TestUnresolved_StoppedSearchIgnoresInaccessibleTypes(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.tallies = []ledger.Tally{{From: time.Now(), Type: "receipt", Channel: notifier.ChannelEmail, State: notifier.StateExpired, Count: 1}}
	cfg := f.config(testAPIKeys()...)
	cfg.Inspector = stoppedSearch{Inspector: cfg.Inspector, query: admin.UnresolvedQuery{State: notifier.StateExpired}, at: time.Now().Add(-time.Hour)}
	for key, wantAlert := range map[string]bool{"looks": true, "digests": false} {
		s := newSite(cfg)
		s.submitForm(t, "/", "", url.Values{"key": {key}})
		if got := s.get(t, "/").text("h1"); strings.Contains(got, "stopped at its limit") != wantAlert {
			t.Errorf("%s: got %q, want an alert = %t", key, got, wantAlert)
		}
	}
}

// unreadableTallies fails every read.
type unreadableTallies struct{}

func (unreadableTallies) Tallies(context.Context, tally.Series, time.Time, time.Duration) ([]ledger.Tally, error) {
	return nil, context.DeadlineExceeded
}

func TestUnresolved_StoppedSearchIsReportedWithoutCounts(t *testing.T) {
	t.Parallel()
	cfg := newFake(t).config()
	cfg.Engine = talliedEngine{cfg.Engine, unreadableTallies{}}
	cfg.Inspector = stoppedSearch{Inspector: cfg.Inspector, query: admin.UnresolvedQuery{State: notifier.StateExpired}, at: time.Now().Add(-time.Hour)}
	newSite(cfg).get(t, "/").wantText(t, http.StatusOK, "stopped at its limit")
}

// heldCounter counts the deliveries of a cap's pause.
type heldCounter struct {
	dashboard.Inspector
	count int
	more  bool
}

func (c heldCounter) CountHeld(context.Context, *notifier.Pause) (admin.Count, error) {
	return admin.Count{Deliveries: c.count, More: c.more}, nil
}

func TestHeld_NoExamples(t *testing.T) {
	t.Parallel()
	const stopped = "No examples were found among the newest notifications."
	for counter, want := range map[heldCounter]string{{}: "No deliveries are waiting.", {count: 7}: stopped, {more: true}: stopped} {
		f := newFake(t)
		f.pauses = []notifier.Pause{{ID: notifier.PausePrefix + "a1", Tenant: calls.DefaultTenant, Type: "price_drop", Cause: notifier.PauseCap}}
		cfg := f.config()
		counter.Inspector = cfg.Inspector
		cfg.Inspector = counter
		newSite(cfg).get(t, "/pauses?id="+f.pauses[0].ID).wantText(t, http.StatusOK, want)
	}
}

// The newest rows can all belong to types that the API key cannot access.
func TestLists_RestrictedKeyBehindOtherTypes(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	f.suppressions = slices.Repeat([]notifier.Suppression{{ID: "sup_1", Type: "price_drop"}}, 501)
	s := newSite(f.config(testAPIKeys()...))
	s.submitForm(t, "/", "", url.Values{"key": {"digests"}})
	s.get(t, "/suppressions").wantText(t, http.StatusOK, "No matches so far")
	s.get(t, "/fanouts").wantText(t, http.StatusOK, "are among the tenant's newest")
}
