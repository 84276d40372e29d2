package caps_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestUsage(t *testing.T) {
	t.Parallel()
	t.Run("memory", func(t *testing.T) { testUsage(t, caps.NewMemory()) })
	t.Run("redis", func(t *testing.T) {
		testUsage(t, openStore(t, servertest.SharedRedis(t).AsNode(t, "../deploy/redis.conf")))
	})
}

type usageStore interface {
	FillAll(context.Context, []caps.Spent) error
	Usage(context.Context, []caps.Cap) ([]caps.Usage, error)
}

func testUsage(t *testing.T, store usageStore) {
	const h = time.Hour
	day, now := caps.Cap{Key: "ann", Limit: 5, Window: 24 * h}, time.Now()
	if err := store.FillAll(t.Context(), []caps.Spent{
		{Cap: day, Unit: "a", Holder: "phone", At: now.Add(-20 * h)},
		{Cap: day, Unit: "b", Holder: "phone", At: now.Add(-15 * h)},
		{Cap: day, Unit: "b", Holder: "tablet", At: now.Add(-10 * h)},
		{Cap: day, Unit: "c", Holder: "phone", At: now.Add(-2 * h)},
	}); err != nil {
		t.Fatal(err)
	}
	var all []caps.Cap
	var want []caps.Usage
	for _, tc := range []struct {
		cap  caps.Cap
		want caps.Usage
	}{
		{day, caps.Usage{Count: 3, FreesAfter: 4 * h}},
		{caps.Cap{Key: "ann", Limit: 3, Window: 24 * h}, caps.Usage{Count: 3, FreesAfter: 4 * h}},
		{caps.Cap{Key: "ann", Limit: 2, Window: 24 * h}, caps.Usage{Count: 3, FreesAfter: 14 * h}},
		{caps.Cap{Key: "ann", Limit: 5, Window: 12 * h}, caps.Usage{Count: 2, FreesAfter: 2 * h}},
		{caps.Cap{Key: "ann", Limit: 5, Window: h}, caps.Usage{}},
		{caps.Cap{Key: "bob", Limit: 5, Window: 24 * h}, caps.Usage{}},
	} {
		all, want = append(all, tc.cap), append(want, tc.want)
	}
	sameHour := cmp.Comparer(func(a, b time.Duration) bool { return a.Round(h) == b.Round(h) })
	for range 2 { // reading must not change the usage
		got, err := store.Usage(t.Context(), all)
		if diff := cmp.Diff(want, got, sameHour); err != nil || diff != "" {
			t.Errorf("Usage: %v (-want +got):\n%s", err, diff)
		}
	}
	if got, err := store.Usage(t.Context(), nil); err != nil || len(got) != 0 {
		t.Errorf("Usage(nil) = %v, %v", got, err)
	}
	if _, err := store.Usage(t.Context(), []caps.Cap{{Key: "ann", Window: h}}); err == nil {
		t.Error("Usage accepted a cap without a limit")
	}
}
