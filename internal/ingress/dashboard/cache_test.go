package dashboard

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// Concurrent requests share one query, even if the first request is cancelled.
func TestCache(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var c cache[int]
		queries := 0
		query := func(ctx context.Context) (int, error) {
			queries++
			time.Sleep(time.Second)
			return queries, ctx.Err()
		}
		cancelled, cancel := context.WithCancel(t.Context())
		for i := range 10 {
			ctx := t.Context()
			if i == 0 {
				ctx = cancelled
			}
			go func() {
				if n, err := c.get(ctx, "a", query); ctx.Err() == nil && (n != 1 || err != nil) {
					t.Errorf("got %d, %v; want the first result", n, err)
				}
			}()
			synctest.Wait()
		}
		cancel()
		time.Sleep(cacheTTL)
		if n, _ := c.get(t.Context(), "a", query); n != 1 {
			t.Errorf("got result %d, want the first", n)
		}
		time.Sleep(cacheTTL)
		if n, _ := c.get(t.Context(), "a", query); n != 1 {
			t.Errorf("got result %d after the TTL, want the stale one during the refresh", n)
		}
		time.Sleep(cacheTTL)
		if n, _ := c.get(t.Context(), "a", query); n != 2 {
			t.Errorf("got result %d, want the refreshed one", n)
		}
		time.Sleep(maxStale)
		if n, _ := c.get(t.Context(), "a", query); n != 3 {
			t.Errorf("got result %d after a long time, want a new one", n)
		}
		c.invalidate("a")
		if n, _ := c.get(t.Context(), "a", query); n != 4 {
			t.Errorf("got result %d after a change, want a new one", n)
		}
		failure := errors.New("unavailable")
		if _, err := c.get(t.Context(), "b", func(context.Context) (int, error) { return 0, failure }); !errors.Is(err, failure) {
			t.Errorf("got %v", err)
		}
	})
}

// A slow query runs less often, unless it failed.
func TestCache_SlowQuery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var c cache[int]
		queries, failure := 0, error(nil)
		get := func() int {
			_, _ = c.get(t.Context(), "a", func(context.Context) (int, error) {
				queries++
				time.Sleep(5 * time.Second)
				return queries, failure
			})
			synctest.Wait() // for the background refresh
			return queries
		}
		get()
		time.Sleep(19 * time.Second)
		if n := get(); n != 1 {
			t.Errorf("queried %d times, want once", n)
		}
		time.Sleep(time.Second)
		failure = errors.New("unavailable")
		if n := get(); n != 2 {
			t.Errorf("queried %d times after the TTL, want twice", n)
		}
		time.Sleep(5*time.Second + cacheTTL)
		if n := get(); n != 3 {
			t.Errorf("queried %d times after a failure, want once more", n)
		}
	})
}

func TestCache_PassiveReader(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reader     readerKind
		took, want time.Duration
		err        error
	}{
		"quick query":     {reader: passiveReader, took: 10 * time.Millisecond, want: 3 * time.Second},
		"slow query":      {reader: passiveReader, took: 500 * time.Millisecond, want: 20 * time.Second},
		"very slow query": {reader: passiveReader, took: 2 * time.Second, want: 30 * time.Second},
		"failed query":    {reader: passiveReader, took: 2 * time.Second, want: 3 * time.Second, err: errors.New("unavailable")},
		"active reader":   {reader: activeReader, took: 500 * time.Millisecond, want: 3 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			e := cacheEntry[int]{at: time.Now(), took: c.took, err: c.err}
			for !e.needsRefresh(c.reader) {
				time.Sleep(time.Second)
			}
			if got := time.Since(e.at); got != c.want {
				t.Errorf("%s: refreshed after %s, want %s", name, got, c.want)
			}
		})
	}
}
