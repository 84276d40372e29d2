package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// timelineLinger is how long a read waits for more reads under load.
const timelineLinger = time.Millisecond

// Notification returns a tenant's notification with all its deliveries and
// attempts, or a *notifier.Error with CodeNotFound.
func (l *Ledger) Notification(ctx context.Context, tenant string, id notifier.ID) (*notifier.Notification, error) {
	t, err := l.timelines.Do(ctx, id)
	if err != nil {
		return nil, err
	}
	if !t.belongsTo(tenant) {
		return nil, ledger.NoSuch("notification")
	}
	return t.show()
}

// ByKey returns the newest notification with the given idempotency key, while the key
// is retained. Errors are as for Notification.
func (l *Ledger) ByKey(ctx context.Context, tenant, key string) (*notifier.Notification, error) {
	if key != sanitizeText(key) {
		return nil, ledger.NoSuch("notification") // such a key cannot be stored
	}
	var nid [16]byte
	err := l.urgentReads.QueryRow(ctx, `SELECT nid FROM idem WHERE tenant = $1 AND key = $2`, tenant, key).Scan(&nid)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, ledger.NoSuch("notification")
	}
	if err != nil {
		return nil, fmt.Errorf("find notification by idempotency key: %w", err)
	}
	return l.Notification(ctx, tenant, nid)
}

// Notifications is like Notification for many distinct IDs, and omits those that are not found. It counts as a search.
func (l *Ledger) Notifications(ctx context.Context, tenant string, ids []notifier.ID) (map[notifier.ID]*notifier.Notification, error) {
	timelines := newTimelines(ids)
	err := l.readPage(ctx, timelines, 0, func(*pgx.Batch) {})
	if err != nil {
		return nil, err
	}
	found := make(map[notifier.ID]*notifier.Notification, len(ids))
	for _, t := range timelines {
		if !t.belongsTo(tenant) {
			continue
		}
		n, err := t.show()
		if err != nil {
			return nil, err
		}
		found[n.ID] = n
	}
	return found, nil
}

// readPage fills timelines from one snapshot, with their content up to maxContent bytes each. It takes two round trips,
// so that it looks only for unfinished deliveries in the queue; more can add statements to the second. The transaction
// is read-only, so it uses the pool's share for searches.
func (l *Ledger) readPage(ctx context.Context, timelines []*timeline, maxContent int, more func(*pgx.Batch)) error {
	err := pgx.BeginTxFunc(ctx, l.reads, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		statements := new(pgx.Batch)
		statements.Queue(readByKeySQL)
		l.queueByDay(statements, timelines, func(r *timelineReader) {
			r.maxContent = maxContent
			r.readHistory()
		})
		if err := tx.SendBatch(ctx, statements).Close(); err != nil {
			return err
		}
		statements = new(pgx.Batch)
		l.queueByDay(statements, slices.DeleteFunc(slices.Clone(timelines), (*timeline).isFinished), (*timelineReader).readUnfinished)
		more(statements)
		if statements.Len() == 0 {
			return nil
		}
		return tx.SendBatch(ctx, statements).Close()
	})
	if err != nil {
		return fmt.Errorf("read notifications: %w", err)
	}
	return nil
}

// readByKeySQL fixes the plans of a transaction's lookups by key, as hotSettings does. A plan that is made for an empty
// partition would otherwise scan it for the rest of the day. The settings end with the transaction, like those of SET
// LOCAL, so a pooler cannot pass them to another client.
const readByKeySQL = `SELECT set_config('plan_cache_mode', 'force_generic_plan', true),
	set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true), set_config('jit', 'off', true)`

// readTimelines reads notifications of any tenant in one snapshot and one round trip. It returns a separate timeline for
// each element of ids, even if an ID is repeated or not found. It uses the primary, because a standby may lack a
// notification that was just accepted.
func (l *Ledger) readTimelines(ctx context.Context, ids []notifier.ID) ([]*timeline, error) {
	statements := new(pgx.Batch)
	timelines := newTimelines(ids)
	statements.Queue(`BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY`)
	statements.Queue(readByKeySQL)
	l.queueByDay(statements, timelines, (*timelineReader).queueStatements)
	statements.Queue(`ROLLBACK`) // after an error, the pool closes the connection instead
	if err := l.urgentReads.SendBatch(ctx, statements).Close(); err != nil {
		return nil, fmt.Errorf("read a notification: %w", err)
	}
	return timelines, nil
}
