package postgres

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// isShortLivedSQL is true if the terms of the row d have Terms.ShortLived.
const isShortLivedSQL = `(SELECT t.body LIKE '%"short_lived":true%' FROM terms t WHERE t.id = d.terms) IS TRUE`

// scheduleErasures extends an accept statement, so that it also schedules the erasure of the short-lived secrets among
// the intents that it stores. A batch without any keeps its statement.
func (a *acceptCall) scheduleErasures(statement string, args []any) (string, []any) {
	const schedule = `
	erasures AS (INSERT INTO retention_deferred (job, since, nid)
		SELECT 'secrets', coalesce(expires_at, ` + sqlNow + `), nid FROM w WHERE idx = ANY ($%d::int[])),`
	var secrets []int
	for i := range a.intents {
		if ledger.HasShortLivedSecret(&a.intents[i]) {
			secrets = append(secrets, i)
		}
	}
	if len(secrets) == 0 {
		return statement, args
	}
	statement = acceptFacts + fmt.Sprintf(schedule, len(args)+1) + strings.TrimPrefix(statement, acceptFacts)
	return statement, append(args, secrets)
}

// eraseSecrets erases the content of a batch of short-lived secrets that have expired and finished. If none is due, it
// costs one index lookup. If nodes call it concurrently, only one does the work.
func (l *Ledger) eraseSecrets(ctx context.Context) (more bool, err error) {
	const first = `SELECT (SELECT min(since) FROM retention_deferred WHERE job = 'secrets') <= ` + sqlNow + ` IS TRUE`
	var due bool
	err = l.hot.QueryRow(ctx, first, l.clockArgument()).Scan(&due)
	if err == nil && due {
		err = l.inTransactionWithRetry(ctx, func(tx pgx.Tx, now time.Time) (err error) {
			more, err = eraseDueSecrets(ctx, tx, now, l.erasures.size())
			return err
		})
		l.erasures.record(err)
	}
	if err != nil {
		return false, fmt.Errorf("erase expired secrets: %w", err)
	}
	return more, nil
}

// eraseDueSecrets takes up to size erasures that are due, and reschedules those that it cannot complete.
func eraseDueSecrets(ctx context.Context, tx pgx.Tx, now time.Time, size int) (more bool, err error) {
	const (
		turn = `SELECT pg_try_advisory_xact_lock(hashtextextended('notifier secrets', 0))`
		take = `WITH due AS (DELETE FROM retention_deferred WHERE ctid = ANY (ARRAY(
			SELECT ctid FROM retention_deferred WHERE job = 'secrets' AND since <= $1 ORDER BY since LIMIT $2)) RETURNING nid)
			SELECT ARRAY(SELECT nid FROM due)`
		erase    = `INSERT INTO retention_deferred (job, since, nid) SELECT 'secrets', $2, kept FROM erase_notifications($1, 'infinity', false) ON CONFLICT DO NOTHING`
		postpone = `INSERT INTO retention_deferred (job, since, nid) SELECT 'secrets', $2, unnest($1::uuid[]) ON CONFLICT DO NOTHING`
	)
	var mine bool
	if err := tx.QueryRow(ctx, turn).Scan(&mine); err != nil || !mine {
		return false, err
	}
	var nids [][16]byte
	if err := tx.QueryRow(ctx, take, now, size).Scan(&nids); err != nil || len(nids) == 0 {
		return false, err
	}
	fitting, err := countWithinErasureBytes(ctx, tx, nids)
	if err != nil {
		return false, err
	}
	statements := new(pgx.Batch)
	statements.Queue(erase, nids[:fitting], now.Add(ledger.SecretRetry))
	statements.Queue(postpone, nids[fitting:], now)
	return len(nids) >= size || fitting < len(nids), tx.SendBatch(ctx, statements).Close()
}
