package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/skew"
)

const (
	// retentionBatch limits one ExpireContent call to this many new notifications and as many deferred ones.
	retentionBatch = 200
	// erasureBytes limits the attachments that one transaction erases, because Postgres writes about as much to the WAL.
	erasureBytes = 16 << 20
)

// erasureLimit adapts the number of notifications per transaction to the server's speed, so that a batch that is too
// large is not retried forever. The zero value allows retentionBatch.
type erasureLimit struct{ reduction atomic.Int64 }

func (e *erasureLimit) size() int { return retentionBatch - int(e.reduction.Load()) }

// record halves the limit after a timeout, and raises it by one after a success.
func (e *erasureLimit) record(err error) {
	size := e.size()
	switch {
	case isTimeout(err):
		size = max(size/2, 1)
	case err == nil:
		size = min(size+1, retentionBatch)
	}
	e.reduction.Store(int64(retentionBatch - size))
}

// countWithinErasureBytes returns how many of the leading notifications fit in erasureBytes, and at least one.
func countWithinErasureBytes(ctx context.Context, tx pgx.Tx, nids [][16]byte) (n int, err error) {
	// octet_length does not read the attachments.
	const count = `SELECT greatest(count(*), 1) FROM (
		SELECT sum((SELECT octet_length(attachment_data) FROM notification WHERE nid = s.nid)) OVER (ORDER BY i) AS bytes
		FROM unnest($1::uuid[]) WITH ORDINALITY AS s(nid, i)) running WHERE coalesce(bytes, 0) <= $2`
	err = tx.QueryRow(ctx, count, nids, erasureBytes).Scan(&n)
	return n, err
}

// Erase hides the idempotency key and removes the recipient, addresses, content and provider responses of finished
// notifications, and returns the unfinished ones.
func (l *Ledger) Erase(ctx context.Context, ids []notifier.ID, by string) (unfinished []notifier.ID, err error) {
	for len(ids) > 0 {
		visited, kept, err := l.eraseBatch(ctx, ids[:min(len(ids), l.erasures.size())], by)
		l.erasures.record(err)
		if sqlState(err) == permissionDenied {
			return nil, &notifier.Error{Code: notifier.CodeLedgerUnavailable, Err: err, Message: "the database role may not erase data: run deploy/roles.sql again, then retry"}
		}
		if err != nil {
			return nil, fmt.Errorf("erase notifications: %w", err)
		}
		unfinished = append(unfinished, kept...)
		ids = ids[visited:]
	}
	return unfinished, nil
}

// eraseBatch visits as many of the leading notifications as fit in one transaction, and erases the finished ones.
func (l *Ledger) eraseBatch(ctx context.Context, ids []notifier.ID, by string) (visited int, unfinished []notifier.ID, err error) {
	const erase = `SELECT ARRAY(SELECT kept FROM erase_notifications($1, 'infinity', true))`
	nids := toNIDs(ids)
	err = l.inTransactionWithRetry(ctx, func(tx pgx.Tx, now time.Time) (err error) {
		if visited, err = countWithinErasureBytes(ctx, tx, nids); err != nil {
			return err
		}
		var kept [][16]byte
		if err := tx.QueryRow(ctx, erase, nids[:visited]).Scan(&kept); err != nil {
			return err
		}
		unfinished = nil
		for _, nid := range kept {
			unfinished = append(unfinished, nid)
		}
		return addChange(ctx, tx, now, journal.Erased(ids[:visited], unfinished, by))
	})
	return visited, unfinished, err
}

// ExpireContent erases the content of some notifications that finished at least keep ago. Call
// it again while more is true. If nodes call it concurrently, only one does the work.
func (l *Ledger) ExpireContent(ctx context.Context, keep time.Duration) (more bool, err error) {
	const (
		lock  = `SELECT nid FROM retention_cursor FOR UPDATE SKIP LOCKED`
		visit = `WITH fresh AS MATERIALIZED (SELECT nid FROM notification WHERE nid > $1 AND nid < $2 ORDER BY nid LIMIT $4),
			advanced AS (UPDATE retention_cursor SET nid = newest.nid FROM (SELECT nid FROM fresh ORDER BY nid DESC LIMIT 1) newest),
			due AS (DELETE FROM retention_deferred WHERE ctid = ANY (ARRAY(
				SELECT ctid FROM retention_deferred WHERE job = 'content' AND since <= $3 ORDER BY since LIMIT $4)) RETURNING nid)
			SELECT ARRAY(SELECT nid FROM due UNION ALL SELECT nid FROM fresh)`
		// After a rewind, the cursor can revisit a notification that is already deferred.
		erase    = `INSERT INTO retention_deferred (job, since, nid) SELECT 'content', least(ended_at, $3), kept FROM erase_notifications($1, $2, false) ON CONFLICT DO NOTHING`
		rewind   = `UPDATE retention_cursor SET nid = $1`
		postpone = `INSERT INTO retention_deferred (job, since, nid) SELECT 'content', $2, unnest($1::uuid[]) ON CONFLICT DO NOTHING`
	)
	size := l.erasures.size()
	err = l.inTransactionWithRetry(ctx, func(tx pgx.Tx, now time.Time) error {
		var cursor [16]byte
		switch err := tx.QueryRow(ctx, lock).Scan(&cursor); {
		case errors.Is(err, pgx.ErrNoRows):
			return nil
		case err != nil:
			return err
		}
		if skew.IsAhead(notifier.ID(cursor).Time(), now) { // the clock was set back, so new IDs precede the cursor
			cursor = ledger.Lowest(now.Add(-stepMargin).UnixMilli())
			if _, err := tx.Exec(ctx, rewind, cursor); err != nil {
				return err
			}
		}
		var nids [][16]byte
		cutoff := now.Add(-keep)
		err := tx.QueryRow(ctx, visit, cursor, [16]byte(ledger.Lowest(cutoff.UnixMilli())), cutoff, size).Scan(&nids)
		if err != nil || len(nids) == 0 {
			return err
		}
		fitting, err := countWithinErasureBytes(ctx, tx, nids)
		if err != nil {
			return err
		}
		more = len(nids) >= size || fitting < len(nids)
		statements := new(pgx.Batch)
		statements.Queue(erase, nids[:fitting], cutoff, now)
		statements.Queue(postpone, nids[fitting:], cutoff)
		return tx.SendBatch(ctx, statements).Close()
	})
	l.erasures.record(err)
	if err != nil {
		return false, fmt.Errorf("erase old content: %w", err)
	}
	return more, nil
}

// Scrub does nothing, because only the Postgres server can rewrite its files.
func (l *Ledger) Scrub(context.Context) error { return nil }
