package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/usage"
)

// UsagePageEnd returns the end of the page of a usage report that starts at from.
func (l *Ledger) UsagePageEnd(ctx context.Context, from, to notifier.ID, limit int) (end notifier.ID, err error) {
	const (
		nth  = ` WHERE nid >= $1 AND nid < $2 ORDER BY nid LIMIT 1 OFFSET $3)`
		find = `SELECT least((SELECT nid FROM outcome` + nth + `, (SELECT nid FROM attempt_end` + nth + `, $2)`
	)
	err = l.inSearchTransaction(ctx, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx, _ time.Time, _ bool) error {
		return tx.QueryRow(ctx, find, [16]byte(from), [16]byte(to), limit).Scan((*[16]byte)(&end))
	})
	if err != nil {
		return to, fmt.Errorf("find the next page of usage: %w", err)
	}
	return end, nil
}

// CountUsage calls add with the attempts that may have arrived, of the notifications in [from, to).
func (l *Ledger) CountUsage(ctx context.Context, q *usage.Query, from, to notifier.ID, add func(usage.Count)) error {
	const (
		attempts = `SELECT nid, ordinal, owner, outcome = 'sent' AS accepted FROM `
		inPage   = ` AND nid >= $1 AND nid < $2`
		inRange  = inPage + ` AND coalesce(started_at, finished_at) >= $3 AND coalesce(started_at, finished_at) < $4`
		// OFFSET 0 forces index lookups, which cost nothing in the pages before the range.
		count = `SELECT g.tenant, p.type, l.channel, l.account, coalesce(substring(t.body FROM '"country":"(\w+)"'), ''), g.backup, g.accepted,
				coalesce(` + segmentsSQL + `, 0), g.attempts
			FROM (SELECT n.tenant, n.policy, d.lane, d.terms, split_part(a.owner, '@', 2) AS backup, a.accepted, count(*) AS attempts
				FROM (` + attempts + `outcome WHERE called AND outcome IN ` + ledger.MayHaveArrivedSQL + `` + inRange + `
					UNION ALL ` + attempts + `attempt_end WHERE maybe` + inRange + `) a
				CROSS JOIN LATERAL (SELECT tenant, policy FROM notification WHERE nid = a.nid` + inPage + ` AND ($5 OR tenant = $6) OFFSET 0) n
				CROSS JOIN LATERAL (SELECT lane, terms FROM delivery WHERE nid = a.nid AND ordinal = a.ordinal` + inPage + ` OFFSET 0) d
				GROUP BY 1, 2, 3, 4, 5, 6) g
			CROSS JOIN LATERAL (SELECT type FROM policy WHERE id = g.policy OFFSET 0) p
			CROSS JOIN LATERAL (SELECT channel, account FROM lane WHERE id = g.lane OFFSET 0) l
			LEFT JOIN LATERAL (SELECT body FROM terms WHERE id = g.terms OFFSET 0) t ON true`
	)
	err := l.inSearchTransaction(ctx, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx, _ time.Time, _ bool) error {
		rows, _ := tx.Query(ctx, count, [16]byte(from), [16]byte(to), q.Since, q.Until, q.AllTenants, sanitizeText(q.Tenant)) // ForEachRow returns the error
		var c usage.Count
		_, err := pgx.ForEachRow(rows, []any{&c.Tenant, &c.Type, &c.Channel, &c.Account, &c.Country, &c.Backup, &c.Accepted, &c.Segments, &c.Attempts}, func() error {
			add(c)
			return nil
		})
		return err
	})
	if err != nil {
		return fmt.Errorf("count usage: %w", err)
	}
	return nil
}
