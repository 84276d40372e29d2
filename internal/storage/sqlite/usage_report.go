package sqlite

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/usage"
)

// UsagePageEnd returns the end of the page of a usage report that starts at from.
func (l *Ledger) UsagePageEnd(ctx context.Context, from, to notifier.ID, limit int) (notifier.ID, error) {
	const (
		nth  = ` WHERE nid >= ?1 AND nid < ?2 ORDER BY nid LIMIT 1 OFFSET ?3), ?2)`
		find = `SELECT min(coalesce((SELECT nid FROM outcome` + nth + `, coalesce((SELECT nid FROM attempt` + nth + `)`
	)
	var end []byte
	if err := l.reads.QueryRowContext(ctx, find, from[:], to[:], limit).Scan(&end); err != nil {
		return to, fmt.Errorf("find the next page of usage: %w", err)
	}
	return idFromBytes(end), nil
}

// CountUsage calls add with the attempts that may have arrived, of the notifications in [from, to).
func (l *Ledger) CountUsage(ctx context.Context, q *usage.Query, from, to notifier.ID, add func(usage.Count)) error {
	const (
		attempts = `SELECT d, ordinal, owner, outcome = 'sent' AS accepted FROM `
		inRange  = ` AND nid >= ?1 AND nid < ?2 AND iif(started_at, started_at, finished_at) BETWEEN ?3 AND ?4 - 1`
		count    = `SELECT g.tenant, g.type, l.channel, l.account, coalesce(` + termsSQL + ` ->> '$.country', ''), g.backup, g.accepted,
				coalesce(` + termsSQL + ` ->> '$.segments', 0), g.attempts
			FROM (SELECT n.tenant, n.type, d.lane, d.terms, substr(o.owner, instr(o.owner || '@', '@') + 1) AS backup, o.accepted, count(*) AS attempts
				FROM (` + attempts + `outcome WHERE called AND outcome IN ` + ledger.MayHaveArrivedSQL + `` + inRange + `
					UNION ALL ` + attempts + `attempt WHERE maybe` + inRange + `) o
				CROSS JOIN notification n ON n.n = ` + outcomeParentSQL + ` CROSS JOIN delivery d ON d.d = o.d
				WHERE ?5 OR n.tenant = ?6 GROUP BY 1, 2, 3, 4, 5, 6) g
			CROSS JOIN lane l ON l.id = g.lane LEFT JOIN terms t ON t.id = g.terms`
	)
	err := queryEachRow(ctx, l.reads, count, func(scan func(...any) error) error {
		var c usage.Count
		if err := scan(&c.Tenant, &c.Type, &c.Channel, &c.Account, &c.Country, &c.Backup, &c.Accepted, &c.Segments, &c.Attempts); err != nil {
			return err
		}
		add(c)
		return nil
	}, from[:], to[:], toMicros(q.Since), toMicros(q.Until), q.AllTenants, q.Tenant)
	if err != nil {
		return fmt.Errorf("count usage: %w", err)
	}
	return nil
}
