package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/job"
)

// DefaultRetention is how long records are kept unless another period is set.
const DefaultRetention = 2160 * time.Hour

const (
	// dropInterval is how often old partitions are dropped, and firstDropRetry the first delay if a table is busy.
	dropInterval   = time.Hour
	firstDropRetry = 15 * time.Second
	// dropTimeout is how long tables may stay busy before that counts as a failure. It allows for a long pg_dump.
	dropTimeout = 6 * time.Hour
)

// Retention returns the jobs that remove old content and records. The delivery engine runs them. Zero means no limit for
// content, and DefaultRetention for records.
func (l *Ledger) Retention(content, records time.Duration, log *slog.Logger) []job.Job {
	keep := cmp.Or(records, DefaultRetention)
	deleting := append(l.RecordRetention(keep), partitionJob(l.TryDrop, keep, log))
	if records == 0 {
		l.protectOlderRecords(deleting)
	}
	return append(job.Retention(l, content, 0), deleting...)
}

// protectOlderRecords makes jobs fail if the ledger starts with records that DefaultRetention would have deleted over a
// week ago. Someone has kept those records longer, so deleting them needs an explicit period. The server always has one.
func (l *Ledger) protectOlderRecords(jobs []job.Job) {
	// Retention itself keeps the days in held_day, such as that of a distant reminder.
	const hasOlder = `SELECT (SELECT accepted_at FROM notification WHERE (accepted_at AT TIME ZONE 'UTC')::date NOT IN (SELECT day FROM held_day)
		ORDER BY nid LIMIT 1) < ` + sqlNow + ` - $2::interval IS TRUE`
	var passed atomic.Bool
	for i := range jobs {
		run := jobs[i].Run
		jobs[i].Run = func(ctx context.Context) (bool, error) {
			if passed.Load() {
				return run(ctx)
			}
			var found bool
			if err := l.reads.QueryRow(ctx, hasOlder, l.clockArgument(), DefaultRetention+7*24*time.Hour).Scan(&found); err != nil {
				return false, fmt.Errorf("find the oldest record: %w", err)
			}
			if found {
				return false, errors.New("the ledger has records older than the default retention of 90 days, so none are deleted: set Config.RecordsKept")
			}
			passed.Store(true)
			return run(ctx)
		}
	}
}

// partitionJob returns the job that drops old partitions. While a table is busy, as during pg_dump, it retries
// with backoff, because each attempt briefly blocks other queries.
func partitionJob(drop func(context.Context, time.Duration) (dropped []string, busy bool, err error), keep time.Duration, log *slog.Logger) job.Job {
	run := func(ctx context.Context) error {
		for backoff := firstDropRetry; ; backoff = min(2*backoff, dropInterval) {
			dropped, busy, err := drop(ctx, keep)
			if len(dropped) > 0 {
				log.Info("dropped old records", "tables", dropped)
			}
			if !busy {
				return err
			}
			log.Warn("old records not dropped: a long query or transaction is using their table", "retry_in", backoff.String())
			select {
			case <-time.After(backoff):
			case <-ctx.Done():
				return errors.New("a long query or transaction is using the table of old records")
			}
		}
	}
	return job.Job{Name: "partition retention", Interval: dropInterval, Timeout: dropTimeout, Run: job.SingleBatch(run)}
}

// TryDrop drops daily partitions older than keep and returns their names. It skips days
// with unfinished deliveries, retained idempotency keys or outcomes within keep. At a busy
// table, it stops and sets busy. If nodes call it concurrently, only one does the work.
func (l *Ledger) TryDrop(ctx context.Context, keep time.Duration) (dropped []string, busy bool, err error) {
	now, err := l.readNow(ctx)
	if err != nil {
		return nil, false, err
	}
	// Accepts may still be writing to yesterday. drop_partitions also refuses to drop it, but ignores WithClock.
	return l.dropPartitions(ctx, firstRetainedDay(now, max(keep, 24*time.Hour)))
}

func (l *Ledger) dropPartitions(ctx context.Context, before time.Time) (dropped []string, busy bool, err error) {
	const dropNext = `SELECT drop_partitions($1::date)`
	for {
		var names []string
		err := l.withoutTimeout(ctx, func(tx pgx.Tx) (err error) { // scans all idempotency keys
			rows, _ := tx.Query(ctx, dropNext, before) // CollectRows returns the error
			names, err = pgx.CollectRows(rows, pgx.RowTo[string])
			return err
		})
		switch {
		case sqlState(err) == lockUnavailable || sqlState(err) == deadlock:
			return dropped, true, nil
		case err != nil:
			return dropped, false, fmt.Errorf("drop old partitions: %w", err)
		case len(names) > 0:
			dropped = append(dropped, names...)
		default:
			return dropped, false, nil
		}
	}
}

// RecordRetention returns the jobs that call ExpireRecords, and trim the search index and the statistics.
func (l *Ledger) RecordRetention(keep time.Duration) []job.Job {
	hourly := func(name string, trim func(context.Context, time.Time) error) job.Job {
		return job.Job{Name: name, Interval: time.Hour, Timeout: 30 * time.Minute, Run: func(ctx context.Context) (bool, error) {
			now, err := l.readNow(ctx)
			if err != nil {
				return false, err
			}
			return false, trim(ctx, firstRetainedDay(now, keep))
		}}
	}
	var trimmedTo time.Time
	trimTallies := func(ctx context.Context, before time.Time) error {
		if before.Equal(trimmedTo) { // the deletion scans the table, and finds nothing new until the next day
			return nil
		}
		if err := l.deleteOldTallies(ctx, before); err != nil {
			return err
		}
		trimmedTo = before
		return nil
	}
	expireRecords := func(ctx context.Context) (bool, error) { return l.ExpireRecords(ctx, keep) }
	return []job.Job{
		{Name: job.RecordRetention, Interval: time.Minute, Paced: true, Run: expireRecords},
		hourly(job.IndexRetention, l.trimDirectory),
		hourly(job.StatisticsRetention, trimTallies),
	}
}

// ExpireRecords deletes some notifications that finished at least keep ago and whose idempotency keys have expired, on
// the days that TryDrop has skipped and will not take within a week. Call it again while more is true.
// If nodes call it concurrently, only one does the work.
func (l *Ledger) ExpireRecords(ctx context.Context, keep time.Duration) (more bool, err error) {
	const batch = 1000
	now, err := l.readNow(ctx)
	if err != nil {
		return false, err
	}
	if err := l.reads.QueryRow(ctx, `SELECT delete_expired_records($1::date, $2, $3)`, firstRetainedDay(now, keep), now, batch).Scan(&more); err != nil {
		return false, fmt.Errorf("delete old records: %w", err)
	}
	return more, nil
}

func firstRetainedDay(now time.Time, keep time.Duration) time.Time {
	return now.Add(-keep).UTC().Truncate(24 * time.Hour)
}
