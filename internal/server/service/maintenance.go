package service

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/ledger/postgres"
	"github.com/notifier/notifier/ledger/sqlite"
)

const (
	// retentionInterval is how often a retention job that has caught up looks for more work.
	retentionInterval = time.Minute
	// minRetentionRest is the shortest pause between a job's batches, so that small ones rarely delay a send.
	minRetentionRest = 20 * time.Millisecond
	// dropInterval is how often old partitions are dropped, and firstDropRetry the first delay if a table is busy.
	dropInterval   = time.Hour
	firstDropRetry = 15 * time.Second
)

// enforceRetention calls expire repeatedly to remove data older than keep, until ctx ends. It does nothing if keep is
// zero. While there is a backlog, it sleeps at least as long as each call took, which leaves the ledger time for sending.
func enforceRetention(ctx context.Context, expire func(context.Context, time.Duration) (more bool, err error), keep time.Duration, log *slog.Logger) {
	for keep > 0 {
		began, rest := time.Now(), retentionInterval
		more, err := store.Query(ctx, func(ctx context.Context) (bool, error) { return expire(ctx, keep) })
		if err != nil && ctx.Err() == nil {
			log.Error("failed to enforce retention", "err", err)
		}
		if more {
			rest = max(time.Since(began), minRetentionRest)
		}
		select {
		case <-time.After(rest):
		case <-ctx.Done():
			return
		}
	}
}

// maintainSQLite removes old content and records until ctx ends.
func maintainSQLite(ctx context.Context, l *sqlite.Ledger, c *config.Settings, log *slog.Logger) {
	var jobs sync.WaitGroup
	defer jobs.Wait()
	jobs.Go(func() { enforceRetention(ctx, l.ExpireContent, c.ContentKept, log) })
	enforceRetention(ctx, l.ExpireRecords, c.RecordsKept, log)
}

// maintainPostgres removes old content and records, and drops old partitions, until ctx ends.
func maintainPostgres(ctx context.Context, l *postgres.Ledger, c *config.Settings, log *slog.Logger) {
	var jobs sync.WaitGroup
	defer jobs.Wait()
	jobs.Go(func() { enforceRetention(ctx, l.ExpireContent, c.ContentKept, log) })
	jobs.Go(func() { enforceRetention(ctx, l.ExpireRecords, c.RecordsKept, log) })
	dropOldPartitions(ctx, l.TryDrop, c.RecordsKept, log)
}

// auditPostgres returns a function that lists the Postgres settings that weaken the delivery guarantees. It skips the
// settings named in accepted.
func auditPostgres(l *postgres.Ledger, accepted []string) func(context.Context) ([]string, error) {
	return func(ctx context.Context) (faults []string, err error) {
		weak, err := l.Audit(ctx)
		for _, w := range weak {
			switch {
			case slices.Contains(accepted, w.Setting):
			case slices.Contains(postgres.Settings(), w.Setting):
				faults = append(faults, fmt.Sprintf("%s: %s; if you cannot change this setting and accept the risk, add to notifier.yaml: accepted_settings: [%[1]s]", w.Setting, w.Text))
			default:
				faults = append(faults, w.Setting+": "+w.Text)
			}
		}
		return faults, err
	}
}

// dropOldPartitions calls drop every dropInterval until ctx ends. While a table is busy, as during pg_dump, it retries
// with backoff, because each attempt briefly blocks other queries.
func dropOldPartitions(ctx context.Context, drop func(context.Context, time.Duration) (dropped []string, busy bool, err error), keep time.Duration, log *slog.Logger) {
	backoff := firstDropRetry
	for {
		dropped, busy, err := drop(ctx, keep)
		if err != nil && ctx.Err() == nil {
			log.Error("failed to drop old records", "err", err)
		}
		if len(dropped) > 0 {
			log.Info("dropped old records", "tables", dropped)
		}
		rest := dropInterval
		if busy {
			rest = backoff
			backoff = min(2*backoff, dropInterval)
			log.Warn("old records not dropped: a long query or transaction is using their table", "retry_in", rest.String())
		} else {
			backoff = firstDropRetry
		}
		select {
		case <-time.After(rest):
		case <-ctx.Done():
			return
		}
	}
}
