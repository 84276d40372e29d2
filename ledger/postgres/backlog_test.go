package postgres_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger/ledgertest"
	"github.com/notifier/notifier/ledger/postgres"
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
