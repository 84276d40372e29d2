package postgres_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

var partitionedTables = []string{"notification", "delivery", "outcome", "attempt_end", "evidence"}

// newExpiredDay returns a ledger whose oldest day is ready to be dropped, and a delivery of that day.
func newExpiredDay(t *testing.T) (*heldDay, notifier.DeliveryID) {
	h := newHeldDay(t)
	// A ledger also creates the partitions of the previous day.
	execSQL(t, h.url, `SELECT drop_partitions('`+h.clock.now().UTC().Format(time.DateOnly)+`') FROM generate_series(1, 5)`)
	id := h.accept("old", 0, oneDay)
	leaseAndComplete(t, h.Ledger, 1)
	acceptAndComplete(t, h.Ledger, "unknown", notifier.StateUnknown)
	h.clock.add(heldRetention + oneDay)
	execSQL(t, h.url, `DELETE FROM idem`)
	return h, id
}

// Queries lock the tables in any order. If a drop held one table while it waited for another, it would deadlock with
// them, and a busy ledger would never drop a day.
func TestDrop_LocksOneTablePerTransaction(t *testing.T) {
	t.Parallel()
	const locks = `SELECT count(*) FROM pg_locks l JOIN pg_class c ON c.oid = l.relation
		WHERE l.pid = pg_backend_pid() AND l.mode = 'AccessExclusiveLock' AND c.relkind = 'p'`
	h, _ := newExpiredDay(t)
	conn := connectDirectly(t, h.url)
	for range partitionedTables {
		if _, err := conn.Exec(t.Context(), `BEGIN; SELECT drop_partitions(current_date)`); err != nil {
			t.Fatal(err)
		}
		var locked int
		if err := conn.QueryRow(t.Context(), locks).Scan(&locked); err != nil || locked != 1 {
			t.Fatalf("the drop has locked %d tables, want 1 (error: %v)", locked, err)
		}
		if _, err := conn.Exec(t.Context(), `COMMIT`); err != nil {
			t.Fatal(err)
		}
	}
	checkInvariants(t, h.Ledger)
}

// A drop that stops at a busy table reports it. Readers see none of the half-dropped day, and the next call finishes it.
func TestDrop_ResumesAfterABusyTable(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	for _, table := range partitionedTables[1:] {
		t.Run(table, func(t *testing.T) {
			t.Parallel()
			h, id := newExpiredDay(t)
			backup := connectDirectly(t, h.url)
			if _, err := backup.Exec(t.Context(), `BEGIN; LOCK TABLE `+table+` IN ACCESS SHARE MODE`); err != nil {
				t.Fatal(err)
			}
			if dropped, busy, err := h.TryDrop(t.Context(), heldRetention); !busy || err != nil {
				t.Fatalf("got %v, %v, %v; want the table reported as busy", dropped, busy, err)
			}

			for _, f := range []notifier.Filter{{}, {State: notifier.StateUnknown}, {Unreached: true}, {Recipient: "old"}} {
				if got := searchRecipients(t, h.Ledger, f); len(got) > 0 {
					t.Errorf("the search %+v found %v", f, got)
				}
			}
			_, _, err := h.Delivery(t.Context(), id)
			if e, ok := errors.AsType[*notifier.Error](err); !ok || e.Code != notifier.CodeNotFound {
				t.Errorf("read the delivery: got %v, want not found", err)
			}

			if _, err := backup.Exec(t.Context(), `ROLLBACK`); err != nil {
				t.Fatal(err)
			}
			dropped, busy, err := h.TryDrop(t.Context(), heldRetention)
			if busy || err != nil || !strings.Contains(strings.Join(dropped, " "), table) {
				t.Errorf("got %v, %v, %v; want the rest of the day dropped", dropped, busy, err)
			}
			checkInvariants(t, h.Ledger)
		})
	}
}
