package postgres

import (
	"cmp"
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/uncertain"
)

const (
	// outcomeWindow is the most outcomes that one query scans.
	outcomeWindow = 20_000
	// outcomeWindowSpan limits the partitions of one query, because each of its lookups visits all of them.
	outcomeWindowSpan = 14 * 24 * time.Hour
)

// WindowStart implements ledger.SearchSnapshot.
func (k *searchReader) WindowStart(ctx context.Context, from, to notifier.ID) (notifier.ID, error) {
	newest, err := k.newestOutcome(ctx, from, to)
	if err != nil || newest.IsZero() {
		return notifier.ID{}, err
	}
	spanStart := ledger.Lowest(newest.Time().Add(-outcomeWindowSpan).UnixMilli())
	start, err := k.nthNewestOutcome(ctx, spanStart, to, outcomeWindow)
	return cmp.Or(start, spanStart), err
}

// newestOutcome returns the notification ID of the newest outcome before to. It may return zero if that is before from.
// It tries the latest span first, because planning a query over all partitions takes far longer than running it.
func (k *searchReader) newestOutcome(ctx context.Context, from, to notifier.ID) (notifier.ID, error) {
	end := min(to.Time().UnixMilli(), k.now.UnixMilli())
	newest, err := k.nthNewestOutcome(ctx, ledger.Lowest(end-outcomeWindowSpan.Milliseconds()), to, 0)
	if err != nil || !newest.IsZero() {
		return newest, err
	}
	return k.nthNewestOutcome(ctx, from, to, 0)
}

// nthNewestOutcome returns the notification ID of a range's outcome that has n newer ones, or zero if there is none.
func (k *searchReader) nthNewestOutcome(ctx context.Context, from, to notifier.ID, n int) (notifier.ID, error) {
	const find = `SELECT (SELECT nid FROM outcome WHERE nid >= $1 AND nid < $2 ORDER BY nid DESC LIMIT 1 OFFSET $3)`
	var nid pgtype.UUID
	err := k.tx.QueryRow(ctx, find, [16]byte(from), [16]byte(to), n).Scan(&nid)
	return nid.Bytes, err
}

// ScanWindow implements ledger.SearchSnapshot.
func (k *searchReader) ScanWindow(ctx context.Context, from, to notifier.ID, n int) (ids []notifier.ID, err error) {
	const follows = `(SELECT d.redrive_of IS NOT NULL OR (SELECT ` + hopSQL + ` FROM terms t WHERE t.id = d.terms) > 1
		FROM delivery d WHERE d.nid = o.nid AND d.nid >= @from AND d.nid < @to AND d.ordinal = o.ordinal)`
	args := pgx.NamedArgs{"from": [16]byte(from), "to": [16]byte(to), "endedSince": cmp.Or(k.s.EndedSince, k.s.ActiveSince), "n": n}
	rows, _ := k.tx.Query(ctx, `SELECT o.nid`+uncertain.CandidatesSQL(k.s.Possibly, follows), args) // ForEachRow returns the error
	var nid [16]byte
	_, err = pgx.ForEachRow(rows, []any{&nid}, func() error {
		ids = append(ids, nid)
		return nil
	})
	return ids, err
}
