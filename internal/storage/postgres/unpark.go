package postgres

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/park"
	"github.com/notifier/notifier/internal/storage/waitreason"
)

// Unpark makes up to limit parked deliveries of a lane due, and returns their number. It takes those that have waited
// longest in each sub-lane. See ledger.Return.Park. It is meant for the delivery engine.
func (l *Ledger) Unpark(ctx context.Context, lane notifier.Lane, limit int) (int, error) {
	unpark := `UPDATE later SET reason = 'due', due = $1 WHERE ctid = ANY (ARRAY (
		SELECT r.ctid FROM unnest($2::timestamptz[]) w(start) CROSS JOIN lane l
		CROSS JOIN LATERAL (SELECT ctid, due FROM later WHERE lane = l.id AND due BETWEEN w.start AND w.start + $3::interval AND reason IN ` + waitreason.Parked.SQL() + `
			ORDER BY lane, due LIMIT $4 FOR UPDATE SKIP LOCKED) r
		WHERE l.channel = $5 AND l.account = $6 AND split_part(l.priority, '/', 1) = $7 LIMIT $4))`
	now, err := l.readNow(ctx)
	if err != nil {
		return 0, err
	}
	windows := park.Windows(now)
	tag, err := l.hot.Exec(ctx, unpark, now, windows[:], park.Window, limit, lane.Channel, lane.Account, lane.Priority)
	if err != nil {
		return 0, fmt.Errorf("unpark deliveries: %w", err)
	}
	return int(tag.RowsAffected()), nil
}
