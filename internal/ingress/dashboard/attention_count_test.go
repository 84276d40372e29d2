package dashboard_test

import (
	"context"
	"regexp"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/ingress/dashboard"
)

// fixedSearchResult returns a fixed result for each search.
type fixedSearchResult struct {
	dashboard.Inspector
	found admin.UnresolvedGroups
}

func (s fixedSearchResult) SearchUnresolved(context.Context, string) (admin.UnresolvedGroups, error) {
	return s.found, nil
}

func TestOverview_CountAfterAStoppedSearchIsALowerBound(t *testing.T) {
	t.Parallel()
	count := regexp.MustCompile(`(At least )?[\d,]+ deliveries need attention`)
	now := time.Now()
	for want, stoppedAt := range map[string]time.Time{
		"1,207 deliveries need attention":          {},
		"At least 1,207 deliveries need attention": now.Add(-48 * time.Hour),
	} {
		f := newIncidentFake(t, now)
		cfg := f.config()
		cfg.Inspector = fixedSearchResult{Inspector: cfg.Inspector, found: admin.UnresolvedGroups{Groups: f.unresolved, StoppedAt: stoppedAt}}
		if got := count.FindString(newSite(cfg).get(t, "/?range=24h").text("main")); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
