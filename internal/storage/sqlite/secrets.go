package sqlite

import (
	"context"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

const (
	// secretsJob marks the rows of retention_deferred that schedule the erasure of a short-lived secret. Their column since
	// is the time when it is due.
	secretsJob = "secrets"
	// isShortLivedSQL is true if the terms of the row d have Terms.ShortLived.
	isShortLivedSQL = `((SELECT ` + termsSQL + ` ->> '$.short_lived' FROM terms t WHERE t.id = d.terms) IS 1)`
)

func (w *writer) scheduleErasures(at time.Time, ids ...notifier.ID) error {
	const insert = `INSERT OR IGNORE INTO retention_deferred (job, since, nid) VALUES (?, ?, ?)`
	for _, id := range ids {
		if _, err := w.exec(insert, secretsJob, toMicros(at), id[:]); err != nil {
			return err
		}
	}
	return nil
}

// eraseSecrets erases the content of a batch of short-lived secrets that have expired and finished. If none is due, it
// costs one index lookup, and does not use the writer.
func (l *Ledger) eraseSecrets(ctx context.Context) (more bool, err error) {
	const anyDue = `SELECT EXISTS (SELECT 1 FROM retention_deferred WHERE job = ? AND since <= ?)`
	var due bool
	stmt, err := l.prepareRead(ctx, anyDue)
	if err == nil {
		err = stmt.QueryRowContext(ctx, secretsJob, toMicros(l.now())).Scan(&due)
	}
	if err != nil {
		return false, fmt.Errorf("find expired secrets: %w", err)
	}
	if !due {
		return false, nil
	}
	return writeValue(ctx, l, "erase expired secrets", (*writer).eraseDueSecrets)
}

// eraseDueSecrets takes a batch of the erasures that are due, and reschedules those that it cannot complete.
func (w *writer) eraseDueSecrets() (more bool, err error) {
	size := w.nextRetentionBatch(secretsJob)
	ids, err := w.takeDeferred(secretsJob, w.now, size)
	if err != nil {
		return false, err
	}
	unfinished, rest, err := w.eraseBatch(ids, w.eraseContent)
	if err != nil {
		return false, err
	}
	if err := w.scheduleErasures(w.now.Add(ledger.SecretRetry), unfinished...); err != nil {
		return false, err
	}
	return len(ids) >= size || len(rest) > 0, w.scheduleErasures(w.now, rest...)
}
