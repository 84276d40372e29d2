package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger"
)

// retentionBatch limits one ExpireContent call to this many new notifications and as many deferred ones.
const retentionBatch = 200

// Erase removes the recipient, addresses, content and provider responses of finished
// notifications, and returns the unfinished ones. It is meant for the delivery engine.
func (l *Ledger) Erase(ctx context.Context, ids []notifier.ID) (unfinished []notifier.ID, err error) {
	const erase = `SELECT kept FROM erase_notifications($1, 'infinity', true)`
	var kept []struct{ ID [16]byte }
	err = l.inTransactionWithRetry(ctx, func(tx pgx.Tx, _ time.Time) (err error) {
		kept, err = queryRows[struct{ ID [16]byte }](ctx, tx, erase, toNIDs(ids))
		return err
	})
	if sqlState(err) == permissionDenied {
		return nil, &notifier.Error{Code: notifier.CodeLedgerUnavailable, Err: err, Message: "the database role may not erase data: run deploy/roles.sql again, then retry"}
	}
	if err != nil {
		return nil, fmt.Errorf("erase notifications: %w", err)
	}
	for _, k := range kept {
		unfinished = append(unfinished, k.ID)
	}
	return unfinished, nil
}

// ExpireContent erases the content of some notifications that finished at least keep ago. Call
// it again while more is true. If nodes call it concurrently, only one does the work.
func (l *Ledger) ExpireContent(ctx context.Context, keep time.Duration) (more bool, err error) {
	const (
		lock  = `SELECT nid FROM retention_cursor FOR UPDATE SKIP LOCKED`
		visit = `WITH fresh AS MATERIALIZED (SELECT nid FROM notification WHERE nid > $1 AND nid < $2 ORDER BY nid LIMIT $4),
			advanced AS (UPDATE retention_cursor SET nid = newest.nid FROM (SELECT nid FROM fresh ORDER BY nid DESC LIMIT 1) newest),
			due AS (DELETE FROM retention_deferred WHERE ctid = ANY (ARRAY(
				SELECT ctid FROM retention_deferred WHERE since <= $3 ORDER BY since LIMIT $4)) RETURNING nid)
			SELECT ARRAY(SELECT nid FROM fresh UNION ALL SELECT nid FROM due)`
		erase = `INSERT INTO retention_deferred (since, nid) SELECT least(ended_at, $3), kept FROM erase_notifications($1, $2, false)`
	)
	err = l.inTransactionWithRetry(ctx, func(tx pgx.Tx, now time.Time) error {
		var cursor [16]byte
		switch err := tx.QueryRow(ctx, lock).Scan(&cursor); {
		case errors.Is(err, pgx.ErrNoRows):
			return nil
		case err != nil:
			return err
		}
		var nids [][16]byte
		cutoff := now.Add(-keep)
		err := tx.QueryRow(ctx, visit, cursor, [16]byte(ledger.Lowest(cutoff.UnixMilli())), cutoff, retentionBatch).Scan(&nids)
		if more = len(nids) >= retentionBatch; err == nil && len(nids) > 0 {
			_, err = tx.Exec(ctx, erase, nids, cutoff, now)
		}
		return err
	})
	if err != nil {
		return false, fmt.Errorf("erase old content: %w", err)
	}
	return more, nil
}
