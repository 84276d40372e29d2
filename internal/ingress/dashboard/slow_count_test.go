package dashboard_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// slowSearch finds seven unknown deliveries after a delay, or fails with err.
type slowSearch struct {
	dashboard.Inspector
	delay time.Duration
	err   error
}

func (s slowSearch) SearchUnresolved(ctx context.Context, _ string) (admin.UnresolvedGroups, error) {
	select {
	case <-time.After(s.delay):
		groups := []ledger.UnresolvedGroup{{Type: "login_code", State: notifier.StateUnknown, Count: 7, Hour: time.Now(), Oldest: time.Now()}}
		return admin.UnresolvedGroups{Groups: groups}, s.err
	case <-ctx.Done():
		return admin.UnresolvedGroups{}, ctx.Err()
	}
}

const (
	countRunning = "Unresolved deliveries are still being counted"
	countFailed  = "Unresolved deliveries could not be counted"
	countResult  = "7 login_code deliveries have an unknown outcome"
)

// The overview waits half a second for the count. Once it has shown a result, later refreshes keep it.
func TestOverview_SlowCount(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name        string
		search      slowSearch
		first, last string
	}{
		{"within the wait", slowSearch{delay: 400 * time.Millisecond}, countResult, countResult},
		{"three seconds", slowSearch{delay: 3 * time.Second}, countRunning, countResult},
		{"longer than other queries may take", slowSearch{delay: 25 * time.Second}, countRunning, countResult},
		{"slow failure", slowSearch{delay: 3 * time.Second, err: errors.New("unavailable")}, countRunning, countFailed},
		{"no response", slowSearch{delay: time.Hour}, countRunning, countFailed},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(time.Minute) // let the last count end
				cfg := newFake(t).config()
				c.search.Inspector = cfg.Inspector
				cfg.Inspector = c.search
				s := newSite(cfg)
				headline := func() string {
					began := time.Now()
					text := s.get(t, "/").text("h1")
					if took := time.Since(began); took > 500*time.Millisecond {
						t.Errorf("the overview took %s", took)
					}
					return text
				}
				if got := headline(); !strings.HasPrefix(got, c.first) {
					t.Errorf("got %q at first, want %q", got, c.first)
				}
				time.Sleep(min(c.search.delay, time.Minute))
				for i := range 20 {
					if got := headline(); !strings.HasPrefix(got, c.last) {
						t.Fatalf("got %q at refresh %d, want %q", got, i, c.last)
					}
					time.Sleep(8 * time.Second)
				}
			})
		})
	}
}

func TestAttention_SlowCount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := newFake(t).config()
		cfg.Inspector = slowSearch{Inspector: cfg.Inspector, delay: 15 * time.Second}
		s := newSite(cfg)
		s.get(t, "/attention").wantText(t, http.StatusOK, countRunning)
		s.get(t, "/attention").wantText(t, http.StatusOK, "login_code unknown 7")
	})
}
