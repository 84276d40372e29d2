package dashboard_test

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

// storedOutcome is one of a tenant's counts for package failing, and the matching ordinary count. Only a query for the
// last day returns the outcome, or err, so that no type is reported as failing.
type storedOutcome struct {
	tenant string
	count  ledger.Tally
	err    error
}

func (o storedOutcome) Tallies(_ context.Context, series tally.Series, since time.Time, step time.Duration) ([]ledger.Tally, error) {
	if series == tally.Activity(o.tenant) {
		ordinary := o.count
		ordinary.Metric = tally.Deliveries
		ordinary.State = notifier.StateRejected
		if ordinary.Reason == notifier.ReasonTooLate {
			ordinary.State = notifier.StateExpired
		}
		return []ledger.Tally{ordinary}, nil
	}
	isLastDay := step > time.Minute && time.Since(since) < 25*time.Hour
	if series != tally.Outcomes(o.tenant) || !isLastDay || o.count.From.Before(since) {
		return nil, nil
	}
	return []ledger.Tally{o.count}, o.err
}

func newExpiries(typ string, ago time.Duration) storedOutcome {
	count := ledger.Tally{From: time.Now().Add(-ago), Type: typ, Channel: notifier.ChannelEmail, Metric: tally.Late, Reason: notifier.ReasonTooLate, Count: 2}
	return storedOutcome{tenant: calls.DefaultTenant, count: count}
}

func TestOverview_ExpiredDeliveries(t *testing.T) {
	t.Parallel()
	const healthy = "No problems detected"
	recent := newExpiries("price_drop", time.Hour)
	bounces := recent
	bounces.count.Reason = notifier.ReasonRefused
	foreign := recent
	foreign.tenant = "bank"
	unreadable := recent
	unreadable.err = errors.New("unavailable")
	for _, c := range []struct {
		name   string
		stored storedOutcome
		want   string
	}{
		{"last night", newExpiries("price_drop", 23*time.Hour), "2 price_drop deliveries expired unsent in the last 24 hours"},
		{"over a day ago", newExpiries("price_drop", 24*time.Hour), healthy},
		{"removed type", newExpiries("advent", time.Hour), "2 advent deliveries expired unsent in the last 24 hours"},
		{"send_first type", newExpiries("receipt", time.Hour), healthy},
		{"bounces", bounces, healthy},
		{"another tenant", foreign, healthy},
		{"failed query", unreadable, "Recent failures could not be counted"},
	} {
		cfg := newFake(t).config()
		cfg.Engine = talliedEngine{cfg.Engine, c.stored}
		if got := newSite(cfg).get(t, "/").text("h1"); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestExpiredDeliveries_Links(t *testing.T) {
	t.Parallel()
	cfg := newFake(t).config()
	cfg.Engine = talliedEngine{cfg.Engine, newExpiries("price_drop", time.Hour)}
	s := newSite(cfg)
	list := regexp.MustCompile(`^/notifications\?ended_since=[^&]+&state=expired&type=price_drop&within=all$`)
	if got := s.get(t, "/").link("View deliveries"); !list.MatchString(got) {
		t.Errorf("the overview links to %s, want %s", got, list)
	}
	const search = "/notifications?state=expired&type=price_drop&within=all"
	if got := s.get(t, "/attention?type=price_drop").link("search for expired messages"); got != search {
		t.Errorf("Needs attention links to %s, want %s", got, search)
	}
}

func TestExpiredDeliveries_TotalsAgree(t *testing.T) {
	t.Parallel()
	for typ, wantClaim := range map[string]bool{"price_drop": false, "receipt": true} {
		cfg := newFake(t).config()
		cfg.Engine = talliedEngine{cfg.Engine, newExpiries(typ, time.Minute)}
		page := newSite(cfg).get(t, "/").text("main")
		if got := strings.Contains(page, "No finished delivery needs attention"); got != wantClaim {
			t.Errorf("%s: the totals claim that nothing needs attention = %t, want %t", typ, got, wantClaim)
		}
	}
}

func TestExpiredDeliveries_RestrictedKey(t *testing.T) {
	t.Parallel()
	cfg := newFake(t).config(testAPIKeys()...)
	cfg.Engine = talliedEngine{cfg.Engine, newExpiries("price_drop", time.Hour)}
	s := newSite(cfg)
	s.submitForm(t, "/", "", url.Values{"key": {"digests"}})
	page := s.get(t, "/")
	page.wantText(t, http.StatusOK, "No problems detected")
	if strings.Contains(page.text("main"), "price_drop") {
		t.Errorf("the overview shows another type: %s", page.text("main"))
	}
}

// An expiry under a pause raises no alert, but the figure Failed counts it.
func TestExpiredDeliveries_TotalsAgreeAfterPause(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.tallies = []ledger.Tally{{From: time.Now(), Type: "price_drop", Channel: notifier.ChannelEmail, State: notifier.StateExpired, Count: 5}}
	if page := newSite(f.config()).get(t, "/").text("main"); strings.Contains(page, "No finished delivery needs attention") {
		t.Errorf("the totals claim that nothing needs attention: %s", page)
	}
}
