package postgres

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// While a large queue's count is cached, OldestDue must still follow the queue as it drains.
func TestBacklog_CachedCountHasCurrentOldestDue(t *testing.T) {
	t.Parallel()
	ctx, url, clock := t.Context(), servertest.SharedPostgres(t).Database(t), ledgertest.NewClock()
	if _, err := Migrate(ctx, url); err != nil {
		t.Fatal(err)
	}
	l, err := Open(ctx, url, WithClock(clock.Now))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	lane, start := notifier.Lane{Channel: notifier.ChannelEmail, Account: "main", Priority: notifier.PriorityNormal}, clock.Now()
	for _, key := range []string{"first", "second"} {
		if _, err := l.Accept(ctx, []ledger.Intent{{Tenant: "shop", Key: key, Type: "note", Order: notifier.OrderSendFirst, ExpiresAt: start.Add(time.Hour),
			Deliveries: []notifier.Delivery{{Lane: lane, Terms: notifier.Terms{Lease: time.Minute}}}}}); err != nil {
			t.Fatal(err)
		}
		clock.Add(time.Second)
	}
	dueSince := func(oldest time.Time) []ledger.Backlog {
		return []ledger.Backlog{{Channel: lane.Channel, State: notifier.StatePending, Reason: notifier.ReasonDue, Count: 2, OldestDue: oldest}}
	}
	for i, want := range [][]ledger.Backlog{dueSince(start), dueSince(start.Add(time.Second)), nil} {
		got, err := l.Backlog(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("after %d leases (-want +got):\n%s", i, diff)
		}
		l.backlog.took, l.backlog.at = time.Second, time.Now().Add(time.Hour) // keep the count cached
		if _, err := l.Lease(ctx, lane, 1, "worker"); err != nil {
			t.Fatal(err)
		}
	}
}
