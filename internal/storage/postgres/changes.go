package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// isLateSQL returns the predicate of the index outcome_late or evidence_late, given its column. See ledger.LateAfter.
func isLateSQL(column string) string {
	return `uuid_send(nid) < substr(int8send((date_part('epoch', ` + column + ` - '1970-01-01 01:00+00'::timestamptz) * 1000)::bigint), 3)`
}

// ScanChanges returns the changes that s selects.
func (l *Ledger) ScanChanges(ctx context.Context, s ledger.ChangeScan) (found []ledger.Change, err error) {
	late := func(table, column string) string {
		return `(SELECT ` + column + ` AS at, nid FROM ` + table + ` WHERE ` + isLateSQL(column) +
			` AND (` + column + `, nid) > (@at::timestamptz, @id::uuid) ORDER BY 1, 2 LIMIT @n)`
	}
	changes, order, bound := `(SELECT finished_at AS at, nid FROM outcome WHERE nid > @id ORDER BY nid LIMIT @n)`, `nid`, ` AND n.nid > @id`
	if s.Late {
		changes, order, bound = late("outcome", "finished_at")+union+late("evidence", "at"), `at, nid`, ``
	}
	scan := `SELECT at, nid, coalesce((SELECT tenant = @tenant FROM notification n WHERE n.nid = c.nid` + bound + `), false)
		FROM (` + changes + `) c ORDER BY ` + order + ` LIMIT @n`
	args := pgx.NamedArgs{"tenant": sanitizeText(s.Tenant), "at": s.After.At, "id": [16]byte(s.After.ID), "n": s.Limit}
	err = l.inSearchTransaction(ctx, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx, _ time.Time, _ bool) error {
		var c ledger.Change
		rows, _ := tx.Query(ctx, scan, args) // ForEachRow returns the error
		_, err := pgx.ForEachRow(rows, []any{&c.At, (*[16]byte)(&c.ID), &c.Own}, func() error {
			c.At = c.At.UTC()
			found = append(found, c)
			return nil
		})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("scan changes: %w", err)
	}
	return found, nil
}
