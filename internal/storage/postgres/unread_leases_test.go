package postgres_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func wantReturnedUnread(t *testing.T, conn *pgx.Conn, want int) {
	t.Helper()
	const count = `SELECT count(*) FROM later WHERE tries + maybe + fails = 0 AND due >= leased_at + lease_ms * interval '1 millisecond'`
	var waiting int
	if err := conn.QueryRow(t.Context(), count).Scan(&waiting); err != nil || waiting != want {
		t.Errorf("got %d rows that wait for a lease's length without an attempt, %v; want %d", waiting, err, want)
	}
}

func TestLease_ReturnsUnreadRows(t *testing.T) {
	t.Parallel()
	for table, owner := range map[string]ledger.Owner{"notification": "me", "delivery": "me", "suppression": ledger.Owner("me").Via("backup")} {
		t.Run(table, func(t *testing.T) {
			t.Parallel()
			url := pooledDatabase(t)
			l := openTestLedger(t, url)
			if _, err := openTestLedger(t, url).Accept(t.Context(), newIntents("a", 2, notifier.OrderSendFirst)); err != nil {
				t.Fatal(err)
			}
			conn := connectDirectly(t, url)
			if _, err := conn.Exec(t.Context(), "BEGIN; LOCK "+table); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			if leased, err := l.Lease(ctx, busyLane, 2, owner); err == nil {
				t.Errorf("got %d leases and no error", len(leased))
			}
			if _, err := conn.Exec(t.Context(), "ROLLBACK"); err != nil {
				t.Fatal(err)
			}
			wantReturnedUnread(t, conn, 2)
			checkInvariants(t, l)
		})
	}
}

func TestAccept_ReturnsLeasesWithUnreadSuppressions(t *testing.T) {
	t.Parallel()
	url := pooledDatabase(t)
	l := openTestLedger(t, url)
	in := newIntents("a", 2, notifier.OrderSendFirst)
	for i := range in {
		in[i].Lease = ledger.FirstLease{Owner: "me", Count: 1}
	}
	blocked := notifier.Suppression{Tenant: in[0].Tenant, Address: in[0].Deliveries[0].Address, Cause: notifier.CauseOperator}
	if _, err := l.Suppress(t.Context(), blocked); err != nil {
		t.Fatal(err)
	}
	// The accept statement finds the suppression, but the read that follows it cannot decode this time.
	conn := connectDirectly(t, url)
	if _, err := conn.Exec(t.Context(), "UPDATE suppression SET at = 'infinity'"); err != nil {
		t.Fatal(err)
	}
	stored, err := l.Accept(t.Context(), in)
	if err != nil || len(stored[0].Leased)+len(stored[1].Leased) > 0 {
		t.Fatalf("got %+v, %v; want no leases", stored, err)
	}
	wantReturnedUnread(t, conn, 2)
	checkInvariants(t, l)
}
