package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// tallyRetryWindow is how long a node's last batch number is kept to detect retries.
const tallyRetryWindow = 24 * time.Hour

// AddTallies adds to the per-minute counts. It is safe to retry. All nodes update rows
// in the same order to avoid deadlocks.
func (l *Ledger) AddTallies(ctx context.Context, by ledger.Owner, number int64, add []ledger.TenantTally) error {
	const (
		first = `INSERT INTO tally_added AS a (owner, number, at) VALUES ($1, $2, $3)
			ON CONFLICT (owner) DO UPDATE SET number = excluded.number, at = excluded.at WHERE a.number < excluded.number`
		forget = `DELETE FROM tally_added WHERE at < $1`
		sum    = `INSERT INTO tally AS t (tenant, span, minute, type, channel, state, reason, count)
			SELECT tenant, span, minute - minute % span, type, channel, state, reason, sum(count)
				FROM unnest($1::text[], $2::int[], $3::text[], $4::text[], $5::text[], $6::text[], $7::bigint[])
					AS s(tenant, minute, type, channel, state, reason, count), unnest($8::int[]) AS span
				GROUP BY 1, 2, 3, 4, 5, 6, 7 ORDER BY 1, 2, 3, 4, 5, 6, 7
			ON CONFLICT (tenant, span, minute, type, channel, state, reason) DO UPDATE SET count = t.count + excluded.count`
	)
	var minutes, counts []int64
	var words [5][]string
	for i := range add {
		t := &add[i]
		minutes, counts = append(minutes, ledger.MinuteOf(t.From)), append(counts, t.Count)
		for j, word := range []string{t.Tenant, t.Type, string(t.Channel), string(t.State), string(t.Reason)} {
			words[j] = append(words[j], sanitizeText(word))
		}
	}
	return l.write(ctx, "update delivery statistics", func(tx pgx.Tx, now time.Time) error {
		if tag, err := tx.Exec(ctx, first, by, number, now); err != nil || tag.RowsAffected() == 0 {
			return err
		}
		if _, err := tx.Exec(ctx, forget, now.Add(-tallyRetryWindow)); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, sum, words[0], minutes, words[1], words[2], words[3], words[4], counts, ledger.TallySpans[:])
		return err
	})
}

// Tallies returns a tenant's counts in intervals of step. The result is empty if the
// node's role cannot read them yet.
func (l *Ledger) Tallies(ctx context.Context, tenant string, since time.Time, step time.Duration) (out []ledger.Tally, err error) {
	const read = `SELECT minute - minute % $1::int, type, channel, state, reason, sum(count)::bigint FROM tally
		WHERE tenant = $2 AND span = $4 AND minute >= $3 GROUP BY 1, 2, 3, 4, 5 ORDER BY 1, 2, 3, 4, 5`
	from, minutes, err := ledger.Spans(since, step)
	if err != nil {
		return nil, err
	}
	var t ledger.Tally
	var minute int64
	rows, _ := l.reads.Query(ctx, read, minutes, sanitizeText(tenant), from, ledger.TallySpan(minutes)) // ForEachRow returns the error
	_, err = pgx.ForEachRow(rows, []any{&minute, &t.Type, &t.Channel, &t.State, &t.Reason, &t.Count}, func() error {
		t.From = ledger.Minute(minute)
		out = append(out, t)
		return nil
	})
	if sqlState(err) == permissionDenied {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read delivery statistics: %w", err)
	}
	return out, nil
}

func (l *Ledger) deleteOldTallies(ctx context.Context, before time.Time) error {
	const old = `DELETE FROM tally WHERE minute < $1`
	err := l.withoutTimeout(ctx, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, old, ledger.MinuteOf(before))
		return err
	})
	if err != nil && sqlState(err) != permissionDenied {
		return fmt.Errorf("delete old delivery statistics: %w", err)
	}
	return nil
}
