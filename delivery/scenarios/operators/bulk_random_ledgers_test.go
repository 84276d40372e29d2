package operators

import (
	"context"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/internal/testkit/ledgerdb"
)

// twinPageSize limits every search, so that a few notifications fill several pages.
const twinPageSize = 2

// twinLedgerOpener opens a real ledger with short pages and the test's clock.
type twinLedgerOpener func(t *testing.T, now func() time.Time) deliverytest.CheckedLedger

type twinSQLite struct {
	enginetest.Shared
	file *sqlite.Ledger
	now  func() time.Time
}

func openTwinSQLite(t *testing.T, now func() time.Time) deliverytest.CheckedLedger {
	l, err := sqlite.Open(t.Context(), testkit.LedgerFile(t, sqlite.Open), sqlite.WithClock(now))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return twinSQLite{enginetest.Shared{Database: l}, l, now}
}

func (l twinSQLite) Check(ctx context.Context) []string { return l.file.Check(ctx) }

func (l twinSQLite) ReadClock(context.Context) (time.Time, error) { return l.now(), nil }

// TimedLanes makes the engine follow the ledger's clock, as it does with Postgres.
func (l twinSQLite) TimedLanes(ctx context.Context) (map[notifier.Lane]time.Time, time.Time, error) {
	lanes, err := l.Lanes(ctx)
	return lanes, l.now(), err
}

func (l twinSQLite) Search(ctx context.Context, s notifier.Search) (notifier.Page, error) {
	s.Limit = twinPageSize
	return l.file.Search(ctx, s)
}

func (l twinSQLite) SearchRetries(ctx context.Context, s notifier.Search) (notifier.Page, error) {
	s.Limit = twinPageSize
	return l.file.SearchRetries(ctx, s)
}

type twinPostgres struct{ *postgres.Ledger }

func openTwinPostgres(t *testing.T, now func() time.Time) deliverytest.CheckedLedger {
	l, err := postgres.Open(t.Context(), ledgerdb.New(t, postgres.Migrate), postgres.WithClock(now))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return twinPostgres{l}
}

func (l twinPostgres) Search(ctx context.Context, s notifier.Search) (notifier.Page, error) {
	s.Limit = twinPageSize
	return l.Ledger.Search(ctx, s)
}

func (l twinPostgres) SearchRetries(ctx context.Context, s notifier.Search) (notifier.Page, error) {
	s.Limit = twinPageSize
	return l.Ledger.SearchRetries(ctx, s)
}
