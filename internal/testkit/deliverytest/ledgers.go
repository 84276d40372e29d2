package deliverytest

import (
	"context"
	"testing"

	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/ledgerdb"
)

// CheckedLedger is a ledger that can list its broken invariants.
type CheckedLedger interface {
	enginestore.Database
	Check(ctx context.Context) []string
}

// LedgerTest is a test that runs on either ledger. sole is true for SQLite, which has only one node.
type LedgerTest func(t *testing.T, l CheckedLedger, sole bool)

// OnBothLedgers runs test on an empty SQLite ledger and an empty Postgres ledger.
func OnBothLedgers(t *testing.T, test LedgerTest) {
	onSQLite(t, test)
	onPostgres(t, test)
}

// OnSampledLedgers is like OnBothLedgers, but leaves Postgres to "make thorough".
func OnSampledLedgers(t *testing.T, test LedgerTest) {
	testkit.Size(onSQLite, OnBothLedgers)(t, test)
}

func onSQLite(t *testing.T, test LedgerTest) {
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		l, err := sqlite.Open(t.Context(), testkit.LedgerFile(t, sqlite.Open))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		test(t, l, true)
	})
}

func onPostgres(t *testing.T, test LedgerTest) {
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		l, err := postgres.Open(t.Context(), ledgerdb.New(t, postgres.Migrate))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(l.Close)
		test(t, l, false)
	})
}
