package dashboard_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
)

// slowCount takes 400 ms to count the deliveries that need attention.
type slowCount struct {
	*fake
	calls atomic.Int64
}

func (c *slowCount) ToSettle(context.Context, string) ([]notifier.ToSettle, error) {
	c.calls.Add(1)
	time.Sleep(400 * time.Millisecond)
	return nil, nil
}

// Needs attention recounts at every refresh, but the overview does not.
func TestPages_Recount(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]int64{"/": 2, "/attention": 8} {
		synctest.Test(t, func(t *testing.T) {
			count := &slowCount{fake: newFake(t)}
			cfg := count.config()
			cfg.Settler = count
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
