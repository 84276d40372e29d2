package postgres_test

import (
	"context"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit"
)

// Lease skips a due retry that another transaction has locked, and does not keep querying for it.
func TestLease_SkipsLockedRetry(t *testing.T) {
	t.Parallel()
	url := pooledDatabase(t)
	l := openTestLedger(t, url)
	acceptOne(t, l, "a")
	leased, err := l.Lease(t.Context(), busyLane, 1, "me")
	if err != nil || len(leased) != 1 {
		t.Fatalf("got %d leases, %v; want one", len(leased), err)
	}
	if _, err := l.Return(t.Context(), "me", []ledger.Return{{LeaseID: leased[0].LeaseID(), Reason: notifier.ReasonBackoff, After: time.Hour}}); err != nil {
		t.Fatal(err)
	}
	conn := connectDirectly(t, url)
	for _, statement := range []string{"UPDATE later SET due = now()", "BEGIN; SELECT FROM later FOR UPDATE"} {
		if _, err := conn.Exec(t.Context(), statement); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	if leased, err := l.Lease(ctx, busyLane, 2, "me"); err != nil || len(leased) != 0 {
		t.Errorf("with the lock: got %d leases, %v; want none", len(leased), err)
	}
	if _, err := conn.Exec(t.Context(), "ROLLBACK"); err != nil {
		t.Fatal(err)
	}
	if leased, err := l.Lease(t.Context(), busyLane, 2, "me"); err != nil || len(leased) != 1 {
		t.Errorf("without the lock: got %d leases, %v; want one", len(leased), err)
	}
}
