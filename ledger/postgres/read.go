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
	err := l.reads.QueryRow(ctx, `SELECT nid FROM idem WHERE tenant = $1 AND key = $2`, tenant, key).Scan(&nid)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, ledger.NoSuch("notification")
	}
	if err != nil {
		return nil, fmt.Errorf("find notification by idempotency key: %w", err)
	}
	return l.Notification(ctx, tenant, nid)
}

// Notifications is like Notification for many distinct IDs, in one round trip.
// IDs that are not found are omitted.
func (l *Ledger) Notifications(ctx context.Context, tenant string, ids []notifier.ID) (map[notifier.ID]*notifier.Notification, error) {
	timelines, err := l.readTimelines(ctx, ids)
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
	timelines := make([]*timeline, len(ids))
	days := make(map[int64]*timelineReader, 1)
	for i, id := range ids {
		day := idDay(id)
		if days[day] == nil {
			days[day] = &timelineReader{statements: statements, now: l.clockArgument()}
		}
		timelines[i] = days[day].add(id)
	}
	statements.Queue(`BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY`)
	statements.Queue(readByKeySQL)
	for _, day := range days {
		day.queueStatements()
	}
	statements.Queue(`ROLLBACK`) // after an error, the pool closes the connection instead
	if err := l.reads.SendBatch(ctx, statements).Close(); err != nil {
		return nil, fmt.Errorf("read a notification: %w", err)
	}
	return timelines, nil
}
