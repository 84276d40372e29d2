package sqlite

import (
	"context"
	"fmt"
	"time"

	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

// tallyRetryWindow is how long a process's last batch number is kept to detect retries.
const tallyRetryWindow = 24 * time.Hour

const tallyKey = `tenant, series, span, minute, type, channel, metric, state, reason, above_ms`

// AddTallies adds to the per-minute counts. It is safe to retry.
func (l *Ledger) AddTallies(ctx context.Context, by ledger.Owner, number int64, add []ledger.TenantTally) error {
	const (
		first = `INSERT INTO tally_added (owner, number, at) VALUES (?, ?, ?)
			ON CONFLICT DO UPDATE SET number = excluded.number, at = excluded.at WHERE number < excluded.number`
		forget = `DELETE FROM tally_added WHERE at < ?`
		sum    = `INSERT INTO tally (` + tallyKey + `, count) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
			ON CONFLICT DO UPDATE SET count = count + excluded.count`
	)
	return l.write(ctx, "update delivery statistics", func(w *writer) error {
		if n, err := w.exec(first, string(by), number, toMicros(w.now)); err != nil || n == 0 {
			return err
		}
		if _, err := w.exec(forget, toMicros(w.now.Add(-tallyRetryWindow))); err != nil {
			return err
		}
		for i := range add {
			t, minute := &add[i], ledger.MinuteOf(add[i].From)
			for _, span := range ledger.TallySpans {
				_, err := w.exec(sum, t.Tenant, t.Metric.Series(t.Tenant).Name, span, minute-minute%span, t.Type, string(t.Channel),
					t.Metric.String(), string(t.State), string(t.Reason), t.Above.Milliseconds(), t.Count)
				if err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// Tallies returns a series' counts in intervals of step.
func (l *Ledger) Tallies(ctx context.Context, series tally.Series, since time.Time, step time.Duration) (out []ledger.Tally, err error) {
	const read = `SELECT minute - minute % ?, type, channel, metric, state, reason, above_ms, sum(count) FROM tally
		WHERE tenant = ? AND series = ? AND span = ? AND minute >= ? GROUP BY 1, 2, 3, 4, 5, 6, 7 ORDER BY 1, 2, 3, 4, 5, 6, 7`
	from, minutes, err := ledger.Spans(since, step)
	if err != nil {
		return nil, err
	}
	err = queryEachRow(ctx, l.reads, read, func(scan func(...any) error) error {
		var t ledger.Tally
		var minute, above int64
		var metric string
		err := scan(&minute, &t.Type, &t.Channel, &metric, &t.State, &t.Reason, &above, &t.Count)
		out = ledger.AppendTally(out, t, minute, metric, above)
		return err
	}, minutes, series.Tenant, series.Name, ledger.TallySpan(minutes), from)
	if err != nil {
		return nil, fmt.Errorf("read delivery statistics: %w", err)
	}
	return out, nil
}
