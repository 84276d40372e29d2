package postgres

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// SearchWork is the number of index scans that a search started, and of the rows that they returned.
type SearchWork struct{ Scans, Rows int }

// MeasureSearch is like Search, and also returns the server's work.
func MeasureSearch(t *testing.T, l *Ledger, s notifier.Search) (page notifier.Page, work SearchWork) {
	t.Helper()
	// The counters can include earlier transactions, but are not reset during one.
	const count = `SELECT sum(pg_stat_get_xact_numscans(oid))::int, sum(pg_stat_get_xact_tuples_returned(oid))::int
		FROM pg_class WHERE relkind = 'i' AND relnamespace = current_schema()::regnamespace`
	ctx := t.Context()
	var before, after SearchWork
	err := l.inSearchTransaction(ctx, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx, now time.Time, directory bool) (err error) {
		k := &searchReader{l: l, tx: tx, s: &s, now: now, directory: directory, from: ledger.SourcesOf(&s)}
		if _, err := k.resolveFilterIDs(ctx); err != nil {
			return err
		}
		if err := tx.QueryRow(ctx, count).Scan(&before.Scans, &before.Rows); err != nil {
			return err
		}
		if page, err = ledger.Search(ctx, &s, k); err != nil {
			return err
		}
		return tx.QueryRow(ctx, count).Scan(&after.Scans, &after.Rows)
	})
	if err != nil {
		t.Fatal(err)
	}
	return page, SearchWork{Scans: after.Scans - before.Scans, Rows: after.Rows - before.Rows}
}

// SettingDuringSearch returns the value of a server setting in a search's transaction.
func SettingDuringSearch(t *testing.T, l *Ledger, name string) (value string) {
	t.Helper()
	err := l.inSearchTransaction(t.Context(), pgx.TxOptions{}, func(tx pgx.Tx, _ time.Time, _ bool) error {
		return tx.QueryRow(t.Context(), `SELECT current_setting($1)`, name).Scan(&value)
	})
	if err != nil {
		t.Fatal(err)
	}
	return value
}

// NewestWindowStart returns the ID at which the first query of a search by Possibility starts.
func NewestWindowStart(t *testing.T, l *Ledger) (start notifier.ID) {
	t.Helper()
	err := l.inSearchTransaction(t.Context(), pgx.TxOptions{}, func(tx pgx.Tx, now time.Time, _ bool) (err error) {
		k := &searchReader{tx: tx, now: now}
		start, err = k.WindowStart(t.Context(), notifier.ID{}, ledger.Lowest(now.UnixMilli()))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return start
}
