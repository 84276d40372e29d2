package postgres_test

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
	"github.com/notifier/notifier/internal/testkit"
)

// routedIntents returns send_first intents with two hops.
func routedIntents(prefix string, n int) []ledger.Intent {
	intents := newIntents(prefix, n, notifier.OrderSendFirst)
	for i := range intents {
		hops := slices.Repeat(intents[i].Deliveries, 2)
		hops[0].Terms.Hop, hops[0].Terms.GiveUpAfter, hops[1].Terms.Hop = 1, time.Minute, 2
		intents[i].Deliveries = hops
	}
	return intents
}

// whileRoutesAreLocked locks all routes, starts blocked, and runs meanwhile once blocked waits for the lock. It then
// releases the lock and waits for blocked to return.
func whileRoutesAreLocked(t *testing.T, url string, blocked, meanwhile func()) {
	t.Helper()
	tx, err := connectDirectly(t, url).Begin(t.Context())
	if err == nil {
		_, err = tx.Exec(t.Context(), `SELECT FROM route FOR UPDATE`)
	}
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	defer running.Wait()
	defer func() {
		if err := tx.Rollback(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	running.Go(blocked)
	testkit.Eventually(t, "the call waits for the lock", func() bool { return countWaitingFor(t, tx) > 0 })
	meanwhile()
}

// A node with an open circuit breaker requeues its unused probe candidates without a delay. That does not make their
// hop fail, even if it happens after the check of their routes has begun.
func TestAdvanceRoutes_ConcurrentRequeue(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name        string
		delay       time.Duration
		wantStarted int
	}{
		{name: "due at once", delay: 0, wantStarted: 0},
		{name: "blocked for a minute", delay: time.Minute, wantStarted: 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			ctx, url := t.Context(), pooledDatabase(t)
			l := openTestLedger(t, url)
			intents := routedIntents("k", 1)
			hop := &intents[0].Deliveries[0]
			hop.Lane.Priority, hop.Terms.GiveUpAfter = notifier.PriorityBulk, time.Microsecond
			if _, err := l.Accept(ctx, intents); err != nil {
				t.Fatal(err)
			}
			leased, err := l.Lease(ctx, hop.Lane, 1, "me")
			if err != nil || len(leased) != 1 {
				t.Fatalf("got %d leases, %v; want 1", len(leased), err)
			}
			advance := func() {
				result, err := l.AdvanceRoutes(ctx, []notifier.ID{leased[0].ID.Notification}, route.Options{})
				if err != nil || len(result.Started) != tc.wantStarted {
					t.Errorf("got %d started hops, %v; want %d", len(result.Started), err, tc.wantStarted)
				}
			}
			requeue := func() {
				back := ledger.Return{LeaseID: leased[0].LeaseID(), Reason: notifier.ReasonBreaker, After: tc.delay}
				if _, err := l.Return(ctx, "me", []ledger.Return{back}); err != nil {
					t.Error(err)
				}
			}
			whileRoutesAreLocked(t, url, advance, requeue)
		})
	}
}
