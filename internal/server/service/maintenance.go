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

// retentionInterval is how often a retention job that has caught up looks for more work.
const retentionInterval = time.Minute

// enforceRetention calls expire repeatedly to remove data older than keep, until ctx ends. It does nothing if keep is
// zero. While there is a backlog, it sleeps as long as each call took, which leaves the ledger time for sending.
func enforceRetention(ctx context.Context, expire func(context.Context, time.Duration) (more bool, err error), keep time.Duration, log *slog.Logger) {
	for keep > 0 {
		began, rest := time.Now(), retentionInterval
		more, err := store.Query(ctx, func(ctx context.Context) (bool, error) { return expire(ctx, keep) })
		if err != nil && ctx.Err() == nil {
			log.Error("failed to enforce retention", "err", err)
		}
		if more {
			rest = time.Since(began)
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

// maintainPostgres removes old content and records, and drops old partitions every hour, until ctx ends.
func maintainPostgres(ctx context.Context, l *postgres.Ledger, c *config.Settings, log *slog.Logger) {
	var jobs sync.WaitGroup
	defer jobs.Wait()
	jobs.Go(func() { enforceRetention(ctx, l.ExpireContent, c.ContentKept, log) })
	jobs.Go(func() { enforceRetention(ctx, l.ExpireRecords, c.RecordsKept, log) })
	tick := time.Tick(time.Hour)
	for {
		dropExpiredRecords(ctx, l, c.RecordsKept, log)
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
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

func dropExpiredRecords(ctx context.Context, l *postgres.Ledger, keep time.Duration, log *slog.Logger) {
	dropped, err := l.Drop(ctx, keep)
	if err != nil && ctx.Err() == nil {
		log.Error("failed to drop old records", "err", err)
	}
	if len(dropped) > 0 {
		log.Info("dropped old records", "tables", dropped)
	}
}
