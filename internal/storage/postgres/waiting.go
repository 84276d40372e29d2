package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/waiting"
	"github.com/notifier/notifier/internal/storage/waitreason"
)

// CountWaiting counts the deliveries that wait for an account, sorted by tenant and type. It is meant for the delivery
// engine.
func (l *Ledger) CountWaiting(ctx context.Context, channel notifier.Channel, account string) (counts []waiting.Count, err error) {
	count := `SELECT c.tenant, p.type, sum(c.deliveries)::bigint FROM (
			SELECT n.tenant, n.policy, count(*) AS deliveries FROM lane l
			CROSS JOIN LATERAL (SELECT nid FROM queue WHERE lane = l.id
				UNION ALL SELECT nid FROM later WHERE lane = l.id AND ` + waitReason + ` IN ` + waitreason.NeedsAccount.SQL() + ` OFFSET 0) w
			CROSS JOIN LATERAL (SELECT tenant, policy FROM notification n WHERE n.nid = w.nid OFFSET 0) n
			WHERE l.channel = $2 AND l.account = $3 GROUP BY 1, 2
		) c JOIN policy p ON p.id = c.policy GROUP BY 1, 2 ORDER BY 1, 2`
	err = l.inSearchTransaction(ctx, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx, now time.Time, _ bool) error {
		rows, _ := tx.Query(ctx, count, now, channel, sanitizeText(account)) // CollectRows returns the error
		counts, err = pgx.CollectRows(rows, pgx.RowToStructByPos[waiting.Count])
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("count the waiting deliveries: %w", err)
	}
	return counts, nil
}

// CountSlow counts the deliveries whose attempt has been in flight for at least age. It is meant for the delivery engine.
func (l *Ledger) CountSlow(ctx context.Context, age time.Duration) (counts []waiting.Slow, err error) {
	const count = `SELECT n.tenant, p.type, l.channel, l.account, count(*), min(s.leased_at) FROM ` + queuedLanesSQL + ` b
		CROSS JOIN LATERAL (SELECT nid, leased_at FROM queue WHERE lane = b.id AND status > 0 AND leased_at <= $1 OFFSET 0) s
		CROSS JOIN LATERAL (SELECT tenant, policy FROM notification n WHERE n.nid = s.nid OFFSET 0) n
		JOIN lane l ON l.id = b.id JOIN policy p ON p.id = n.policy GROUP BY 1, 2, 3, 4 ORDER BY 1, 2, 3, 4`
	err = l.inSearchTransaction(ctx, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx, now time.Time, _ bool) error {
		rows, _ := tx.Query(ctx, count, now.Add(-age)) // CollectRows returns the error
		counts, err = pgx.CollectRows(rows, pgx.RowToStructByPos[waiting.Slow])
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("count the slow attempts: %w", err)
	}
	return counts, nil
}
