package stores

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// countReplaysByAge returns the number of replays whose age is between two histogram bounds.
func countReplaysByAge(t *testing.T, reg *prometheus.Registry, above, most time.Duration) (n uint64) {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() != "notifier_repeat_age_seconds" {
			continue
		}
		for _, m := range f.GetMetric() {
			for _, b := range m.GetHistogram().GetBucket() {
				switch b.GetUpperBound() {
				case above.Seconds():
					n -= b.GetCumulativeCount()
				case most.Seconds():
					n += b.GetCumulativeCount()
				}
			}
		}
	}
	return n
}

// An idempotency key is forgotten after its window. The age histogram shows replays that come
// close to that limit.
func TestAccept_ReplayAgeAndKeyExpiry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		var ahead atomic.Int64
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t, deliverytest.WithRegistry(reg),
			deliverytest.WithClock(t, func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }))
		first := w.Accept(deliverytest.NewRequest("alert", "k"))
		w.WaitEnded(first.ID)
		if got := w.Accept(deliverytest.NewRequest("alert", "k")); !got.Replayed || countReplaysByAge(t, reg, 3*day, 7*day) != 0 {
			t.Errorf("immediately: got %+v, want a recent replay", got)
		}
		ahead.Store(int64(7*day - time.Hour))
		if got := w.Accept(deliverytest.NewRequest("alert", "k")); !got.Replayed || got.ID != first.ID {
			t.Errorf("an hour before the seven-day window ends: got %+v, want a replay of %v", got, first.ID)
		}
		if got := countReplaysByAge(t, reg, 3*day, 7*day); got != 1 {
			t.Errorf("%d replays are counted as between three and seven days old, want 1", got)
		}
		ahead.Store(int64(7*day + 2*time.Hour)) // the window starts when the first notification expires
		if got := w.Accept(deliverytest.NewRequest("alert", "k")); got.Replayed || got.ID == first.ID {
			t.Errorf("past the window: got %+v, want a new notification", got)
		}
	})
}

// laggingLedger is a ledger whose clock is behind the local one.
type laggingLedger struct {
	*deliverytest.FaultyLedger
	by time.Duration
}

func (b *laggingLedger) Accept(ctx context.Context, in []ledger.Intent) ([]ledger.Stored, error) {
	for i := range in {
		in[i].ExpiresAt, in[i].Lease = in[i].ExpiresAt.Add(-b.by), ledger.FirstLease{}
		for j := range in[i].Deliveries {
			in[i].Deliveries[j].ExpiresAt = in[i].Deliveries[j].ExpiresAt.Add(-b.by)
		}
	}
	return b.FaultyLedger.Accept(ctx, in)
}

// A node whose clock is ahead does not expire deliveries early.
func TestExpiry_ByTheLedgersClock(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const by = 2 * time.Hour
		w := deliverytest.NewWorld(t, deliverytest.WithSharedLedger, deliverytest.WithClock(t, func() time.Time { return time.Now().Add(-by) }),
			func(c *delivery.Config, _ map[string]string) {
				c.Ledger = enginestore.NewHandle(&laggingLedger{c.Ledger.Database().(*deliverytest.FaultyLedger), by})
			})
		if got := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID); got.State != notifier.StateSent {
			t.Errorf("got %s %s, want it sent", got.State, got.Reason)
		}
	})
}
