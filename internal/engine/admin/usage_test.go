package admin

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/storage/usage"
)

func TestUsage_AfterTheClockIsSetBack(t *testing.T) {
	t.Parallel()
	var yearsAhead atomic.Int64
	now := func() time.Time { return time.Now().AddDate(int(yearsAhead.Load()), 0, 0) }
	f := enginetest.New(t, func(ctx context.Context, path string, _ ...sqlite.Option) (*sqlite.Ledger, error) {
		return sqlite.Open(ctx, path, sqlite.WithClock(now))
	})
	yearsAhead.Store(1)
	f.Accept("wrong date")
	yearsAhead.Store(0)
	f.Unknown("today")
	q := usage.Query{Tenant: tenant, Since: now().Add(-time.Hour), Until: now().Add(time.Hour)}
	for _, years := range []int64{0, 2} { // before and after the clock passes the IDs
		yearsAhead.Store(years)
		got, err := newService(f).Usage(t.Context(), q)
		if err != nil || len(got.Usage) != 1 || got.Usage[0].Unknown != 1 {
			t.Errorf("after %d years: got %+v, %v, want one attempt", years, got, err)
		}
	}
}
