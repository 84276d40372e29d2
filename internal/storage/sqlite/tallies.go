package sqlite

import (
	"context"
	"time"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// tallyRetryWindow is how long a process's last batch number is kept to detect retries.
const tallyRetryWindow = 24 * time.Hour

// AddTallies adds to the per-minute counts. It is safe to retry.
func (l *Ledger) AddTallies(ctx context.Context, by ledger.Owner, number int64, add []ledger.TenantTally) error {
	const (
		first = `INSERT INTO tally_added (owner, number, at) VALUES (?, ?, ?)
			ON CONFLICT DO UPDATE SET number = excluded.number, at = excluded.at WHERE number < excluded.number`
		forget = `DELETE FROM tally_added WHERE at < ?`
		sum    = `INSERT INTO tally (tenant, span, minute, type, channel, state, reason, count) VALUES (?, ?, ?, ?, ?, ?, ?, ?)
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
				if _, err := w.exec(sum, t.Tenant, span, minute-minute%span, t.Type, string(t.Channel), string(t.State), string(t.Reason), t.Count); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// Tallies returns a tenant's counts in intervals of step.
func (l *Ledger) Tallies(ctx context.Context, tenant string, since time.Time, step time.Duration) (out []ledger.Tally, err error) {
	const read = `SELECT minute - minute % ?, type, channel, state, reason, sum(count) FROM tally
		WHERE tenant = ? AND span = ? AND minute >= ? GROUP BY 1, 2, 3, 4, 5 ORDER BY 1, 2, 3, 4, 5`
	from, minutes, err := ledger.Spans(since, step)
	if err != nil {
		return nil, err
	}
	return queryAll(ctx, l.reads, "read delivery statistics", read, func(t *ledger.Tally, scan func(...any) error) error {
		var minute int64
		err := scan(&minute, &t.Type, &t.Channel, &t.State, &t.Reason, &t.Count)
		t.From = ledger.Minute(minute)
		return err
	}, minutes, tenant, ledger.TallySpan(minutes), from)
}
