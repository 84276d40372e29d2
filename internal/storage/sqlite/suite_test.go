package sqlite_test

import (
	"context"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

// countCheckingLedger extends Check to the in-memory queue counts.
type countCheckingLedger struct{ *sqlite.Ledger }

func (c countCheckingLedger) Check(ctx context.Context) []string {
	return append(c.Ledger.Check(ctx), c.CheckQueueCounts(ctx)...)
}

func TestLedger(t *testing.T) {
	t.Parallel()
	ledgertest.Run(t, func(t *testing.T, now func() time.Time) ledgertest.Ledger {
		l, err := sqlite.Open(t.Context(), testkit.LedgerFile(t, sqlite.Open), sqlite.WithClock(now))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := l.Close(); err != nil {
				t.Errorf("close: %v", err)
			}
		})
		return countCheckingLedger{l}
	})
}
