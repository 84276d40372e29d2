package caps_test

import (
	"context"
	"flag"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

var largeUnits = flag.Int("large", 2000, "the number of units that expire at once in TestLarge_WindowExpiresAtOnce")

type largeStore interface {
	Spend(ctx context.Context, unit, holder string, of []caps.Cap) (caps.Decision, error)
	Refund(ctx context.Context, unit, holder string, of []caps.Cap) error
	FillAll(ctx context.Context, records []caps.Spent) error
	Usage(ctx context.Context, of []caps.Cap) ([]caps.Usage, error)
}

func largeCap(key string, limit int, window time.Duration) []caps.Cap {
	return []caps.Cap{{Name: key, Key: key, Slot: key, Limit: limit, Window: window, Large: true}}
}

func wantCount(t *testing.T, s largeStore, of []caps.Cap, want int) caps.Usage {
	t.Helper()
	usage, err := s.Usage(t.Context(), of)
	if err != nil || usage[0].Count != want {
		t.Fatalf("%s: got %+v, %v; want %d units", of[0].Name, usage, err, want)
	}
	return usage[0]
}

func TestLarge(t *testing.T) {
	t.Parallel()
	const conf = "../deploy/redis.conf"
	t.Run("memory", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { checkLargeCaps(t, caps.NewMemory()) })
	})
	t.Run("redis", func(t *testing.T) { checkLargeCaps(t, openStore(t, servertest.SharedRedis(t).AsNode(t, conf))) })
	t.Run("cluster", func(t *testing.T) { checkLargeCaps(t, openStore(t, servertest.NewRedisCluster(t).AsNode(t, conf))) })
}

func checkLargeCaps(t *testing.T, s largeStore) {
	ctx, of := t.Context(), largeCap("hourly", 2, time.Hour)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	spend := func(unit string, want bool) {
		t.Helper()
		if d, err := s.Spend(ctx, unit, "h", of); err != nil || d.Granted != want || !want && (d.Denied != of[0].Name || d.After <= 0) {
			t.Fatalf("spend %s: got %+v, %v; want granted %t", unit, d, err, want)
		}
	}
	fill := func(unit string, age time.Duration) {
		must(s.FillAll(ctx, []caps.Spent{{Cap: of[0], Unit: unit, Holder: "h", At: time.Now().Add(-age)}}))
	}
	spend("a", true)
	spend("b", true)
	spend("a", true) // a retry
	spend("c", false)
	for range 2 {
		must(s.Refund(ctx, "b", "h", of))
		must(s.Refund(ctx, "never spent", "h", of))
	}
	wantCount(t, s, of, 1)

	// A rebuild counts each unit once, at its latest time, even above the limit.
	fill("a", 50*time.Minute)
	fill("expired", 62*time.Minute)
	fill("future", -time.Hour)
	fill("old", 40*time.Minute)
	fill("old", 30*time.Minute)
	if u := wantCount(t, s, of, 3); u.FreesAfter < 29*time.Minute || u.FreesAfter > 31*time.Minute {
		t.Errorf("the oldest unit expires after %s, want 30m", u.FreesAfter)
	}
	spend("c", false)

	// Concurrent spends never exceed the limit.
	of = largeCap("contended", 20, time.Hour)
	var granted atomic.Int64
	var all sync.WaitGroup
	for i := range 60 {
		all.Go(func() {
			if d, err := s.Spend(ctx, strconv.Itoa(i), "h", of); err == nil && d.Granted {
				granted.Add(1)
			}
		})
	}
	if all.Wait(); granted.Load() != 20 {
		t.Errorf("%d spends were granted, want 20", granted.Load())
	}

	// A unit expires while a newer one keeps its counter alive.
	of = largeCap("sliding", 2, 16*time.Second)
	fill("old", 15800*time.Millisecond)
	spend("a", true)
	time.Sleep(500 * time.Millisecond)
	spend("b", true)
	wantCount(t, s, of, 2)

	if _, err := s.Spend(ctx, "a", "h", append(of, of[0])); err == nil {
		t.Error("a large cap was spent together with another")
	}
}

// No Redis key grows with the limit, because Redis blocks while it frees one. With -large 1000000 -v, the test also
// shows the slowest commands.
func TestLarge_WindowExpiresAtOnce(t *testing.T) {
	t.Parallel()
	server, n := servertest.NewRedis(t), *largeUnits
	s, of, ctx := openStore(t, server.URL()), largeCap("daily", 1_000_000, 64*time.Second), t.Context()
	ends := time.Now().Add(time.Second + time.Duration(n)*50*time.Microsecond)
	records := make([]caps.Spent, n)
	for i := range records {
		records[i] = caps.Spent{Cap: of[0], Unit: fmt.Sprint(i), Holder: "h", At: ends.Add(-of[0].Window)}
	}
	if err := s.FillAll(ctx, records); err != nil {
		t.Fatal(err)
	}
	const largest = `local n = 0 for _, key in ipairs(redis.call('SCAN', 0, 'COUNT', 5000, 'TYPE', 'zset')[2]) do n = math.max(n, redis.call('ZCARD', key)) end return n`
	if members, err := server.Client().Eval(ctx, largest, nil).Int(); err != nil || members > 68 {
		t.Errorf("a key has %d members, %v", members, err)
	}
	t.Logf("%d keys", server.Client().DBSize(ctx).Val())
	server.Client().SlowLogReset(ctx)
	time.Sleep(time.Until(ends) + 1100*time.Millisecond)
	if d, err := s.Spend(ctx, "new", "h", of); err != nil || !d.Granted {
		t.Fatalf("got %+v, %v", d, err)
	}
	wantCount(t, s, of, 1)
	t.Logf("commands that took over 10 ms: %v", server.Client().SlowLogGet(ctx, 5).Val())
}
