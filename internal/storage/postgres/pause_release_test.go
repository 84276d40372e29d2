package postgres_test

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

// A paused delivery is released within a few runs, even behind many other waiting rows.
func TestRelease_BehindManyWaitingRows(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	l, conn := openTestLedger(t, url), connectDirectly(t, url)
	if _, err := l.Accept(t.Context(), newIntents("a", 1, notifier.OrderClaimFirst)); err != nil {
		t.Fatal(err)
	}
	leased, err := l.Lease(t.Context(), busyLane, 1, "me")
	if err != nil || len(leased) != 1 {
		t.Fatalf("lease: got %d, %v", len(leased), err)
	}
	if _, err := l.Return(t.Context(), "me", []ledger.Return{{LeaseID: leased[0].LeaseID(), Reason: notifier.ReasonPaused, After: time.Hour}}); err != nil {
		t.Fatal(err)
	}
	p, err := l.Pause(t.Context(), notifier.Pause{Order: notifier.OrderClaimFirst})
	if err != nil {
		t.Fatal(err)
	}
	execSQL(t, url, `INSERT INTO later SELECT lane, ('0' || lpad(to_hex(i), 31, '0'))::uuid, ordinal, send_order, capped, reason, fence, owner, ended, leased_at, due, expires_at,
		lease_ms, terms, tries, maybe, fails, cancel FROM later, generate_series(1, 25000) AS i`)
	if _, _, err := l.Resume(t.Context(), p.ID, "ann", ""); err != nil {
		t.Fatal(err)
	}
	for runs := 1; ; runs++ {
		if err := ledgertest.RunJobs(t.Context(), l.Housekeeping()); err != nil {
			t.Fatal(err)
		}
		var due, released bool
		const ask = `SELECT (SELECT reason = 'due' FROM later WHERE nid = $1), (SELECT released FROM pause)`
		if err := conn.QueryRow(t.Context(), ask, [16]byte(leased[0].ID.Notification)).Scan(&due, &released); err != nil {
			t.Fatal(err)
		}
		if due && released {
			t.Logf("%d runs", runs)
			return
		}
		if runs == 100 {
			t.Fatalf("after %d runs: due %v, the pause released %v; want both", runs, due, released)
		}
	}
}
