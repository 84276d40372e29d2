package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/skew"
)

// daysAhead is how many days in advance partitions are created.
const daysAhead = 7

const (
	partitionsEvery = time.Hour
	// Each run scans trimPages pages (32 MB) for expired idempotency keys, and deletes up to trimSlice of them. If few have
	// expired, runs are trimEvery apart, which covers 100 million keys in half an hour.
	trimEvery = 5 * time.Second
	trimPages = 4096
	trimSlice = 5000
	// A new scan of the whole table starts after trimRest per page, and at least every maxTrimRest.
	trimRest    = time.Second
	maxTrimRest = time.Hour
)

// Housekeeping returns the periodic jobs that keep the ledger working. The delivery engine runs them.
func (l *Ledger) Housekeeping() []job.Job {
	return []job.Job{
		{Name: job.PauseRelease, Interval: time.Second, Critical: true, Run: job.SingleBatch(l.releasePaused)},
		{Name: "partition creation", Interval: partitionsEvery, Timeout: time.Minute, Run: job.SingleBatch(l.makePartitions)},
		{Name: job.KeyDeletion, Interval: trimEvery, Timeout: time.Minute, Paced: true, Run: l.deleteExpiredKeys},
		{Name: job.Indexing, Interval: directoryEvery, Timeout: time.Minute, Paced: true, Run: l.extendDirectory},
		{Name: job.DictionaryDeletion, Interval: time.Hour, Timeout: 30 * time.Minute, Run: job.SingleBatch(l.deleteUnusedDictionaries)},
		{Name: job.SecretErasure, Interval: ledger.SecretInterval, Timeout: time.Minute, Paced: true, Run: l.eraseSecrets},
	}
}

// makePartitions creates the partitions for the coming week, and for yesterday, whose accepts may still be in flight.
// It uses one statement per day. On a busy server, one statement for all days would time out, and so would every
// starting node that waits for it.
func (l *Ledger) makePartitions(ctx context.Context) error {
	now, err := l.readNow(ctx)
	if err != nil {
		return err
	}
	for i := -1; i <= daysAhead; i++ {
		err = errors.Join(err, l.makeDayPartitions(ctx, now.UTC().AddDate(0, 0, i)))
	}
	return err
}

// withPartitions runs insert. If today's partitions are missing, for example because the host was suspended, it creates
// them and retries. One retry is not enough: the day can end meanwhile, and a partition that another node has just
// created appears in the catalog before other sessions can insert into it.
func (l *Ledger) withPartitions(ctx context.Context, insert func() error) error {
	for failed := 1; ; failed++ {
		err := insert()
		if sqlState(err) != checkViolation || failed == acceptTries || !waitBeforeRetry(ctx, failed) {
			return err
		}
		if err := l.makeTodaysPartitions(ctx); err != nil {
			return err
		}
	}
}

// makeTodaysPartitions creates only the partitions that accepting a notification needs.
func (l *Ledger) makeTodaysPartitions(ctx context.Context) error {
	now, err := l.readNow(ctx)
	if err != nil {
		return err
	}
	return l.makeDayPartitions(ctx, now)
}

// makeDayPartitions creates the partitions of the UTC day that includes at. If they exist, it does not wait for another
// node that is creating those of a later day.
func (l *Ledger) makeDayPartitions(ctx context.Context, at time.Time) error {
	// to_regclass would cache a miss, and make_partitions would then overlook a table that was created while it waited.
	const create = `SELECT make_partitions($1::date, $1::date) WHERE EXISTS (
		SELECT FROM unnest(ARRAY['notification', 'delivery', 'outcome', 'attempt_end', 'evidence']) AS base WHERE NOT EXISTS (
			SELECT FROM pg_class WHERE relname = (base || to_char($1::date, '_YYYYMMDD'))::name AND pg_table_is_visible(oid) OFFSET 0))`
	day := at.UTC().Truncate(24 * time.Hour)
	if _, err := l.urgentReads.Exec(ctx, create, day); err != nil {
		return fmt.Errorf("create the partitions for %s: %w", day.Format(time.DateOnly), err)
	}
	return nil
}

// trimSQL deletes by row position. With a join on the key, the planner can compare every expired key with every other.
// The statement also needs hotSettings: otherwise a plan made for empty queues scans them once per key.
const trimSQL = `DELETE FROM idem WHERE ctid = ANY (ARRAY (
	SELECT i.ctid FROM idem i WHERE i.ctid >= $3 AND i.ctid < $4 AND i.keep_until <= $1 AND NOT ` + keyInUseSQL + `
	LIMIT $2 FOR UPDATE OF i SKIP LOCKED))`

// deleteExpiredKeys deletes some expired idempotency keys that have no unfinished deliveries. Accept checks expiry
// itself, so there is no hurry, and each call scans only the next range of pages. It skips rows locked by other nodes.
func (l *Ledger) deleteExpiredKeys(ctx context.Context) (more bool, err error) {
	now, err := l.readNow(ctx)
	if err != nil {
		return false, err
	}
	pages, err := l.countPages(ctx, "idem")
	if err != nil {
		return false, err
	}
	if l.keyScan.startIfDue(now, min(time.Duration(pages)*trimRest, maxTrimRest)) {
		l.trimming.Store(true)
	}
	if !l.trimming.Load() {
		return false, nil
	}
	from, to := l.trims.nextSlice(pages)
	tag, err := l.hot.Exec(ctx, trimSQL, now, trimSlice, pageStart(from), pageStart(to))
	if err != nil {
		return false, fmt.Errorf("delete expired idempotency keys: %w", err)
	}
	if tag.RowsAffected() < trimSlice {
		l.trims.advanceTo(to)
		l.trimming.Store(int64(to) < pages)
	}
	return l.trimming.Load() && tag.RowsAffected() > 0, nil
}

// scanSchedule records when this process last began to scan a table.
type scanSchedule struct {
	mu   sync.Mutex
	last time.Time
}

// startIfDue reports whether a scan should begin now and, if so, records it.
func (s *scanSchedule) startIfDue(now time.Time, every time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.last) < every && !skew.IsAhead(s.last, now) {
		return false
	}
	s.last = now
	return true
}

func (l *Ledger) readNow(ctx context.Context) (now time.Time, err error) {
	if l.clock != nil {
		return l.clock(), nil
	}
	if err := l.hot.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now); err != nil {
		return now, fmt.Errorf("read database clock: %w", err)
	}
	return now.UTC(), nil
}
