package sqlite

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/notifier/notifier/internal/storage/ledger"
)

const (
	recentChangesSQL = `SELECT o.finished_at, o.nid, (SELECT tenant FROM notification WHERE n = ` + outcomeParentSQL + `) IS @tenant
		FROM outcome o WHERE o.nid > @id ORDER BY o.nid LIMIT @n`
	// lateChangesSQL repeats the predicates of its indexes. See ledger.LateAfter.
	lateChangesSQL = `SELECT c.at, c.nid,
			(SELECT tenant FROM notification WHERE n = (SELECT ` + outcomeParentSQL + ` FROM outcome o WHERE o.nid = c.nid LIMIT 1)) IS @tenant
		FROM (SELECT finished_at AS at, nid FROM outcome INDEXED BY outcome_late
				WHERE hex(nid) < printf('%012X', finished_at / 1000 - 3600000) AND (finished_at, nid) > (@at, @id)
			UNION ALL SELECT at, nid FROM evidence INDEXED BY evidence_late
				WHERE hex(nid) < printf('%012X', at / 1000 - 3600000) AND (at, nid) > (@at, @id)
			ORDER BY 1, 2 LIMIT @n) c ORDER BY 1, 2`
)

// ScanChanges returns the changes that s selects.
func (l *Ledger) ScanChanges(ctx context.Context, s ledger.ChangeScan) (found []ledger.Change, err error) {
	scan, args := recentChangesSQL, []any{sql.Named("tenant", s.Tenant), sql.Named("id", s.After.ID[:]), sql.Named("n", s.Limit)}
	if s.Late {
		scan, args = lateChangesSQL, append(args, sql.Named("at", toMicros(s.After.At)))
	}
	err = queryEachRow(ctx, l.reads, scan, func(scan func(...any) error) error {
		var at int64
		var nid []byte
		var own bool
		err := scan(&at, &nid, &own)
		found = append(found, ledger.Change{At: fromMicros(at), ID: idFromBytes(nid), Own: own})
		return err
	}, args...)
	if err != nil {
		return nil, fmt.Errorf("scan changes: %w", err)
	}
	return found, nil
}
