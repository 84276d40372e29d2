package postgres_test

import (
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

// TimedLanes returns the ledger's time even without lanes, because nodes synchronize their clocks with it.
func TestTimedLanes_ReturnsLedgerTime(t *testing.T) {
	t.Parallel()
	clock := ledgertest.NewClock()
	l := openTestLedger(t, pooledDatabase(t), postgres.WithClock(clock.Now))
	look := func(want map[notifier.Lane]time.Time) {
		t.Helper()
		lanes, now, err := l.TimedLanes(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if !now.Equal(clock.Now()) {
			t.Errorf("it is %v, want %v", now, clock.Now())
		}
		if diff := cmp.Diff(want, lanes); diff != "" {
			t.Errorf("lanes (-want +got):\n%s", diff)
		}
	}
	look(map[notifier.Lane]time.Time{})
	due := clock.Now()
	if _, err := l.Accept(t.Context(), newIntents("k", 1, notifier.OrderSendFirst)); err != nil {
		t.Fatal(err)
	}
	clock.Add(time.Second)
	look(map[notifier.Lane]time.Time{busyLane: due})
}

// A starting node reads the ledger's time, which fails if its role may not read the queue.
func TestReadClock(t *testing.T) {
	t.Parallel()
	clock, owner := ledgertest.NewClock(), privateDatabase(t)
	l := openTestLedger(t, nodeRoleURL(t, owner), postgres.WithClock(clock.Now))
	if now, err := l.ReadClock(t.Context()); err != nil || !now.Equal(clock.Now()) {
		t.Errorf("got %v, %v; want %v", now, err, clock.Now())
	}
	execSQL(t, owner, `REVOKE SELECT ON later FROM notifier_node`)
	if _, err := l.ReadClock(t.Context()); err == nil {
		t.Error("got no error without the privilege")
	}
}

// Rebuilding caps is only as fast as Redis, and can read a whole day. If a timeout ended a slow rebuild, every retry
// would fail too.
func TestSpent_OutlastsTheSessionTimeouts(t *testing.T) {
	t.Parallel()
	const timeout, slow = "2s", 3 * time.Second
	url := pooledDatabase(t)
	intents := newIntents("k", 1, notifier.OrderSendFirst)
	intents[0].Deliveries[0].Terms.Caps = []notifier.Cap{{Name: "daily", Key: "u_42", Limit: 5, Window: time.Hour, Then: notifier.CapDefer}}
	sendIntents(t, openTestLedger(t, url), intents)

	l, err := postgres.Open(t.Context(), url+"&pool_max_conns=1&statement_timeout="+timeout+"&idle_in_transaction_session_timeout="+timeout)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	readUnits := func(what string, delay time.Duration) {
		t.Helper()
		units := 0
		err := l.Spent(t.Context(), time.Time{}, func(ledger.Spent) error {
			units++
			time.Sleep(delay)
			return nil
		})
		if err != nil || units != 1 {
			t.Errorf("%s: got %d units, %v; want 1", what, units, err)
		}
	}
	readUnits("slow caller", slow)

	blocker := connectDirectly(t, url)
	if _, err := blocker.Exec(t.Context(), `BEGIN; LOCK TABLE attempt_end`); err != nil {
		t.Fatal(err)
	}
	var unblocking sync.WaitGroup
	defer unblocking.Wait()
	unblocking.Go(func() {
		time.Sleep(slow)
		if _, err := blocker.Exec(t.Context(), `ROLLBACK`); err != nil {
			t.Error(err)
		}
	})
	readUnits("slow query", 0)
}

func TestSpentWithoutLeases(t *testing.T) {
	t.Parallel()
	clock := ledgertest.NewClock()
	l := openTestLedger(t, pooledDatabase(t), postgres.WithClock(clock.Now))
	intents := newIntents("k", 2, notifier.OrderSendFirst)
	for i := range intents {
		intents[i].Deliveries[0].Terms.Caps = []notifier.Cap{{Name: "daily", Key: "u_42", Limit: 5, Window: time.Hour, Then: notifier.CapDefer}}
	}
	sendIntents(t, l, intents[:1])
	if _, err := l.Accept(t.Context(), intents[1:]); err != nil {
		t.Fatal(err)
	}
	leased, err := l.Lease(t.Context(), busyLane, 1, "me")
	if err != nil || len(leased) != 1 {
		t.Fatalf("lease: got %d, %v", len(leased), err)
	}
	wantUnits := func(when string, want int) {
		t.Helper()
		units := 0
		err := l.SpentWithoutLeases(t.Context(), time.Time{}, func(ledger.Spent) error {
			units++
			return nil
		})
		if err != nil || units != want {
			t.Errorf("%s: got %d units, %v; want %d", when, units, err, want)
		}
	}
	wantUnits("during the lease", 1)
	clock.Add(leased[0].Terms.Lease)
	wantUnits("after the lease", 2)
}
