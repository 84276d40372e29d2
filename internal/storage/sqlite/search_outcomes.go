package sqlite

import (
	"cmp"
	"context"
	"database/sql"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/uncertain"
)

// outcomeWindow is the number of outcomes that one query scans. A query that returns no row cannot yield.
const outcomeWindow = 2000

// WindowStart implements ledger.SearchSnapshot.
func (k *searchReader) WindowStart(ctx context.Context, from, to notifier.ID) (start notifier.ID, err error) {
	const find = `SELECT nid FROM outcome WHERE nid >= ? AND nid < ? ORDER BY nid DESC LIMIT 1 OFFSET ?`
	err = k.yielder.queryEachRow(ctx, k.tx, find, func(scan func(...any) error) error {
		var nid []byte
		err := scan(&nid)
		start = idFromBytes(nid)
		return err
	}, from[:], to[:], outcomeWindow)
	return start, err
}

// ScanWindow implements ledger.SearchSnapshot.
func (k *searchReader) ScanWindow(ctx context.Context, from, to notifier.ID, n int) (ids []notifier.ID, err error) {
	const follows = `(SELECT d.redrive_of IS NOT NULL OR (SELECT ` + termsSQL + ` ->> '$.hop' FROM terms t WHERE t.id = d.terms) > 1
		FROM delivery d WHERE d.d = o.d)`
	find := `SELECT o.nid, ` + outcomeParentSQL + `, true` + uncertain.CandidatesSQL(k.s.Possibly, follows)
	endedSince := toMicros(cmp.Or(k.s.EndedSince, k.s.ActiveSince))
	var all []candidate
	err = k.appendCandidates(ctx, &all, find, sql.Named("from", from[:]), sql.Named("to", to[:]), sql.Named("endedSince", endedSince), sql.Named("n", n))
	for _, c := range all {
		k.rows[c.id] = c.n
		ids = append(ids, c.id)
	}
	return ids, err
}
