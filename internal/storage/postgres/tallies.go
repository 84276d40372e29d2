package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

// tallyRetryWindow is how long a node's last batch number is kept to detect retries.
const tallyRetryWindow = 24 * time.Hour

const tallyKey = `tenant, series, span, minute, type, channel, metric, state, reason, above_ms`

// AddTallies adds to the per-minute counts. It is safe to retry. All nodes update rows
// in the same order to avoid deadlocks.
func (l *Ledger) AddTallies(ctx context.Context, by ledger.Owner, number int64, add []ledger.TenantTally) error {
	const (
		first = `INSERT INTO tally_added AS a (owner, number, at) VALUES ($1, $2, $3)
			ON CONFLICT (owner) DO UPDATE SET number = excluded.number, at = excluded.at WHERE a.number < excluded.number`
		forget = `DELETE FROM tally_added WHERE at < $1`
		sum    = `INSERT INTO tally AS t (` + tallyKey + `, count)
			SELECT tenant, series, span, minute - minute % span, type, channel, metric, state, reason, above_ms, sum(count)
				FROM unnest($1::text[], $2::text[], $3::text[], $4::text[], $5::text[], $6::text[], $7::text[], $8::int[], $9::int[], $10::bigint[])
					AS s(tenant, series, type, channel, metric, state, reason, minute, above_ms, count), unnest($11::int[]) AS span
				GROUP BY 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 ORDER BY 1, 2, 3, 4, 5, 6, 7, 8, 9, 10
			ON CONFLICT (` + tallyKey + `) DO UPDATE SET count = t.count + excluded.count`
	)
	var minutes, buckets, counts []int64
	var words [7][]string
	for i := range add {
		t := &add[i]
		minutes = append(minutes, ledger.MinuteOf(t.From))
		buckets = append(buckets, t.Above.Milliseconds())
		counts = append(counts, t.Count)
		for j, word := range []string{t.Tenant, t.Metric.Series(t.Tenant).Name, t.Type, string(t.Channel), t.Metric.String(), string(t.State), string(t.Reason)} {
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
		_, err := tx.Exec(ctx, sum, words[0], words[1], words[2], words[3], words[4], words[5], words[6], minutes, buckets, counts, ledger.TallySpans[:])
		return err
	})
}

// Tallies returns a series' counts in intervals of step. The result is empty if the
// node's role cannot read them yet.
func (l *Ledger) Tallies(ctx context.Context, series tally.Series, since time.Time, step time.Duration) (out []ledger.Tally, err error) {
	const read = `SELECT minute - minute % $1::int, type, channel, metric, state, reason, above_ms, sum(count)::bigint FROM tally
		WHERE tenant = $2 AND series = $5 AND span = $4 AND minute >= $3 GROUP BY 1, 2, 3, 4, 5, 6, 7 ORDER BY 1, 2, 3, 4, 5, 6, 7`
	from, minutes, err := ledger.Spans(since, step)
	if err != nil {
		return nil, err
	}
	var t ledger.Tally
	var minute, above int64
	var metric string
	rows, _ := l.reads.Query(ctx, read, minutes, sanitizeText(series.Tenant), from, ledger.TallySpan(minutes), series.Name) // ForEachRow returns the error
	_, err = pgx.ForEachRow(rows, []any{&minute, &t.Type, &t.Channel, &metric, &t.State, &t.Reason, &above, &t.Count}, func() error {
		out = ledger.AppendTally(out, t, minute, metric, above)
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
