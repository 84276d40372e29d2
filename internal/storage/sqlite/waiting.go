package sqlite

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/waiting"
	"github.com/notifier/notifier/internal/storage/waitreason"
)

// CountWaiting counts the deliveries that wait for an account, sorted by tenant and type. It is meant for the delivery
// engine.
func (l *Ledger) CountWaiting(ctx context.Context, channel notifier.Channel, account string) ([]waiting.Count, error) {
	count := `WITH lanes AS (SELECT id FROM lane WHERE channel = ? AND account = ?)
		SELECT n.tenant, n.type, count(*) FROM (
			SELECT d, ordinal FROM queue INDEXED BY queue_due WHERE state = 'pending' AND lane IN lanes AND ` + waitReason + ` IN ` + waitreason.NeedsAccount.SQL() + `
			UNION ALL SELECT d, ordinal FROM queue INDEXED BY queue_open WHERE ` + isOpen + ` AND state <> 'pending' AND lane IN lanes
		) q CROSS JOIN notification n ON n.n = ` + queueParentSQL + ` GROUP BY 1, 2 ORDER BY 1, 2`
	return queryAll(ctx, l.reads, "count the waiting deliveries", count, func(c *waiting.Count, scan func(...any) error) error {
		return scan(&c.Tenant, &c.Type, &c.Deliveries)
	}, string(channel), account, toMicros(l.now()))
}

// CountSlow counts the deliveries whose attempt has been in flight for at least age. It is meant for the delivery engine.
func (l *Ledger) CountSlow(ctx context.Context, age time.Duration) ([]waiting.Slow, error) {
	const count = `SELECT n.tenant, n.type, l.channel, l.account, count(*), min(q.leased_at) FROM (
			SELECT d, ordinal, lane, leased_at FROM queue INDEXED BY queue_open WHERE ` + isOpen + ` AND state <> 'pending' AND leased_at <= ?
		) q CROSS JOIN notification n ON n.n = ` + queueParentSQL + ` CROSS JOIN lane l ON l.id = q.lane GROUP BY 1, 2, 3, 4 ORDER BY 1, 2, 3, 4`
	return queryAll(ctx, l.reads, "count the slow attempts", count, func(s *waiting.Slow, scan func(...any) error) error {
		var since int64
		err := scan(&s.Tenant, &s.Type, &s.Channel, &s.Account, &s.Deliveries, &since)
		s.Since = fromMicros(since)
		return err
	}, toMicros(l.now().Add(-age)))
}
