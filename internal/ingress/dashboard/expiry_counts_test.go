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
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

// storedOutcomes combines several stored counts.
type storedOutcomes []storedOutcome

func (all storedOutcomes) Tallies(ctx context.Context, series tally.Series, since time.Time, step time.Duration) (counts []ledger.Tally, err error) {
	for _, o := range all {
		more, err := o.Tallies(ctx, series, since, step)
		if err != nil {
			return nil, err
		}
		counts = append(counts, more...)
	}
	return counts, nil
}

func TestExpiredDeliveries_CachedPerTenant(t *testing.T) {
	t.Parallel()
	bank := newAPIKey("bank", nil, calls.ScopeRead)
	bank.Tenant = "bank"
	cfg := newFake(t).config(append(testAPIKeys(), bank)...)
	cfg.Engine = talliedEngine{cfg.Engine, newExpiries("price_drop", time.Hour)}
	s := newSite(cfg)
	s.submitForm(t, "/", "", url.Values{"key": {"looks"}})
	s.get(t, "/").wantText(t, http.StatusOK, "2 price_drop deliveries expired")

	clear(s.cookies)
	s.submitForm(t, "/", "", url.Values{"key": {"bank"}})
	s.get(t, "/").wantText(t, http.StatusOK, "No problems detected")
}

// The keys of a tenant share the cached counts.
func TestExpiredDeliveries_RestrictedKeyHidesNothingFromOthers(t *testing.T) {
	t.Parallel()
	cfg := newFake(t).config(testAPIKeys()...)
	cfg.Engine = talliedEngine{cfg.Engine, newExpiries("price_drop", time.Hour)}
	s := newSite(cfg)
	s.submitForm(t, "/", "", url.Values{"key": {"digests"}})
	s.get(t, "/").wantText(t, http.StatusOK, "No problems detected")

	clear(s.cookies)
	s.submitForm(t, "/", "", url.Values{"key": {"looks"}})
	s.get(t, "/").wantText(t, http.StatusOK, "2 price_drop deliveries expired")
}

func TestExpiredDeliveries_SumsIntervals(t *testing.T) {
	t.Parallel()
	cfg := newFake(t).config()
	cfg.Engine = talliedEngine{cfg.Engine, storedOutcomes{newExpiries("price_drop", time.Hour), newExpiries("price_drop", 5*time.Hour)}}
	newSite(cfg).get(t, "/").wantText(t, http.StatusOK, "4 price_drop deliveries expired")
}

// Expiries are routine, so they can be collapsed. The notice about a stopped search cannot.
func TestExpiredDeliveries_CollapsedBeforeStoppedSearch(t *testing.T) {
	t.Parallel()
	var stored storedOutcomes
	for _, typ := range []string{"a", "b", "c", "d", "e"} {
		stored = append(stored, newExpiries(typ, time.Minute))
	}
	cfg := newFake(t).config()
	cfg.Engine = talliedEngine{cfg.Engine, stored}
	cfg.Inspector = stoppedSearch{Inspector: cfg.Inspector, query: admin.UnresolvedQuery{State: notifier.StateExpired}, at: time.Now().Add(-time.Hour)}
	visible := newSite(cfg).get(t, "/").visibleText("main")
	if got := strings.Count(visible, "expired unsent"); got != 4 {
		t.Errorf("got %d visible alerts about expiries, want 4: %s", got, visible)
	}
	if !strings.Contains(visible, "stopped at its limit") {
		t.Errorf("the notice about the stopped search is not visible: %s", visible)
	}
}

func TestExpiredDeliveries_TotalsAgreeWithCollapsedAlert(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	for _, typ := range []string{"a", "b", "c", "d"} {
		f.pauses = append(f.pauses, notifier.Pause{ID: notifier.PausePrefix + typ, Tenant: calls.DefaultTenant, Type: typ, Cause: notifier.PauseOperator})
	}
	cfg := f.config()
	cfg.Engine = talliedEngine{cfg.Engine, newExpiries("price_drop", time.Minute)}
	page := newSite(cfg).get(t, "/")
	page.wantText(t, http.StatusOK, "expired unsent")
	if visible := page.visibleText("main"); strings.Contains(visible, "expired unsent") {
		t.Fatalf("the alert is not collapsed: %s", visible)
	}
	if strings.Contains(page.text("main"), "No finished delivery needs attention") {
		t.Error("the totals claim that nothing needs attention")
	}
}

func TestUnresolved_StoppedSearchLinksToEveryListedState(t *testing.T) {
	t.Parallel()
	cfg := newFake(t).config()
	cfg.Inspector = stoppedSearch{Inspector: cfg.Inspector, query: admin.UnresolvedQuery{State: notifier.StateExpired}, at: time.Now().Add(-time.Hour)}
	target, err := url.Parse(newSite(cfg).get(t, "/attention").link("search for failed deliveries"))
	if err != nil {
		t.Fatal(err)
	}
	states := strings.Split(target.Query().Get("state"), ",")
	for _, want := range []string{"rejected", "expired", "dead", "unknown", "suppressed"} {
		if !slices.Contains(states, want) {
			t.Errorf("the link %s omits the state %s", target, want)
		}
	}
}
