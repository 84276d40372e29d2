package dashboard_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/ingress/dashboard"
)

// slowCount takes 400 ms to count the deliveries that need attention.
type slowCount struct {
	dashboard.Inspector
	calls atomic.Int64
}

func (c *slowCount) SearchUnresolved(context.Context, string) (admin.UnresolvedGroups, error) {
	c.calls.Add(1)
	time.Sleep(400 * time.Millisecond)
	return admin.UnresolvedGroups{}, nil
}

// Needs attention recounts at every refresh, but the overview does not.
func TestPages_Recount(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]int64{"/": 2, "/attention": 8} {
		synctest.Test(t, func(t *testing.T) {
			cfg := newFake(t).config()
			count := &slowCount{Inspector: cfg.Inspector}
			cfg.Inspector = count
			s := newSite(cfg)
			for range 8 {
				s.get(t, path)
				time.Sleep(4 * time.Second)
			}
			if got := count.calls.Load(); got != want {
				t.Errorf("%s: got %d counts in eight refreshes, want %d", path, got, want)
			}
		})
	}
}
