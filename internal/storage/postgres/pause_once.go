package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
)

// PauseOnce creates a pause of an order with the given ID, unless an active or ended pause has that ID.
func (l *Ledger) PauseOnce(ctx context.Context, p notifier.Pause) error {
	const insert = `INSERT INTO pause (id, type, channel, account, tenant, send_order, cause, why, placed_by, since)
		VALUES ($2, '', '', '', '', $3, $4, $5, $6, ` + sqlNow + `) ON CONFLICT (id) DO NOTHING`
	tag, err := l.hot.Exec(ctx, insert, l.clockArgument(), p.ID, p.Order, p.Cause, p.Why, p.By)
	l.commits.Add(tag.RowsAffected())
	return err
}

// NewestAcceptedAt returns when the newest notification was accepted, or zero if there is none.
func (l *Ledger) NewestAcceptedAt(ctx context.Context) (time.Time, error) {
	var at pgtype.Timestamptz
	err := l.urgentReads.QueryRow(ctx, `SELECT (SELECT accepted_at FROM notification ORDER BY nid DESC LIMIT 1)`).Scan(&at)
	return timeOrZero(at), err
}
