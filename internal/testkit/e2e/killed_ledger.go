package e2e

import (
	"context"
	"database/sql"
	"os"
	"path/filepath"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// OpenLease is a delivery that was leased or permitted when its server was killed.
type OpenLease struct {
	ID    string
	Fence int64
	order notifier.Order
	// Permitted means that the provider request may have been made, and must not be retried.
	Permitted bool
}

// ReadOpenLeases reads a killed server's ledger. It uses a copy, so that the next server finds the
// files exactly as the kill left them.
func ReadOpenLeases(t testing.TB, path string) []OpenLease {
	t.Helper()
	db, err := sql.Open("sqlite", copyLedger(t, path))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	rows, err := db.QueryContext(context.Background(), `SELECT nid, ordinal, fence, send_order, state = 'sending' FROM queue WHERE state <> 'pending'`)
	if err != nil {
		t.Fatalf("read the dead ledger: %v", err)
	}
	defer rows.Close()
	var open []OpenLease
	for rows.Next() {
		var nid []byte
		var ordinal uint16
		l := OpenLease{}
		if err := rows.Scan(&nid, &ordinal, &l.Fence, &l.order, &l.Permitted); err != nil {
			t.Fatal(err)
		}
		l.ID = notifier.DeliveryID{Notification: notifier.ID(nid), Ordinal: ordinal}.String()
		open = append(open, l)
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	return open
}

// copyLedger copies a SQLite ledger and its WAL. No process may have them open.
func copyLedger(t testing.TB, path string) (copied string) {
	t.Helper()
	copied = filepath.Join(t.TempDir(), "dead.db")
	for _, suffix := range []string{"", "-wal"} {
		b, err := os.ReadFile(path + suffix)
		if os.IsNotExist(err) {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(copied+suffix, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return copied
}

// KillAndCheckInvariants compares the provider's log with the notifications. It then kills the server and
// checks the ledger's invariants.
func (s *Server) KillAndCheckInvariants(entries []simulate.Entry, notes []notifier.Notification) {
	s.T.Helper()
	for _, b := range CheckLog(entries, notes) {
		s.T.Errorf("%s", b)
	}
	s.Kill()
	ledger, err := sqlite.Open(context.Background(), copyLedger(s.T, s.LedgerPath()))
	if err != nil {
		s.T.Fatal(err)
	}
	for _, wrong := range ledger.Check(context.Background()) {
		s.T.Errorf("the ledger: %s", wrong)
	}
	if err := ledger.Close(); err != nil {
		s.T.Error(err)
	}
}
