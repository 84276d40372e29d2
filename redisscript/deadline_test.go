package redisscript

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Several calls with short deadlines are enough to detect an unresponsive server, and later its recovery.
func TestRun_ShortDeadlinesDetectOutage(t *testing.T) {
	t.Parallel()
	for name, fall := range map[string]struct{ away, back func(*servertest.Redis) error }{
		"stopped": {(*servertest.Redis).Pause, (*servertest.Redis).Resume},
		"killed":  {(*servertest.Redis).Kill, (*servertest.Redis).Restart},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := servertest.NewRedis(t)
			r := newRunner(t, server.URL())
			mustRun(t, r, "a", "before")
			if err := fall.away(server); err != nil {
				t.Fatal(err)
			}
			out := func() bool {
				r.defaultLane.mu.Lock()
				defer r.defaultLane.mu.Unlock()
				return r.defaultLane.outage != nil
			}
			for calls := 0; !out(); calls++ {
				if calls == 1000 {
					t.Fatalf("%d calls have waited, and the next one would", calls)
				}
				ctx, cancel := context.WithTimeout(t.Context(), defaultTimeout/20)
				_, err := r.Run(ctx, count, []string{"b"}, "meanwhile")
				cancel()
				if !errors.Is(err, ErrUnreachable) {
					t.Fatalf("got %v, want %v", err, ErrUnreachable)
				}
			}
			if err := fall.back(server); err != nil {
				t.Fatal(err)
			}
			for out() {
				_, _ = r.Run(t.Context(), count, []string{"c"}, "after")
				select {
				case <-time.After(shortestWait):
				case <-t.Context().Done():
					t.Fatal("it is back, and nobody asks it")
				}
			}
		})
	}
}
