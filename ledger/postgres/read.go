package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger"
)

// Notification returns a tenant's notification with all its deliveries and
// attempts, or a *notifier.Error with CodeNotFound.
func (l *Ledger) Notification(ctx context.Context, tenant string, id notifier.ID) (*notifier.Notification, error) {
	return l.readNotification(ctx, id, &tenant)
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
	return l.readNotification(ctx, nid, &tenant)
}

// Notifications is like Notification for many distinct IDs, with a fixed number of queries
// per day of acceptance. IDs that are not found are omitted.
func (l *Ledger) Notifications(ctx context.Context, tenant string, ids []notifier.ID) (map[notifier.ID]*notifier.Notification, error) {
	return l.readNotifications(ctx, ids, &tenant)
}

// readNotification returns one notification. A nil tenant matches any tenant.
func (l *Ledger) readNotification(ctx context.Context, id notifier.ID, tenant *string) (*notifier.Notification, error) {
	found, err := l.readNotifications(ctx, []notifier.ID{id}, tenant)
	if err == nil && found[id] == nil {
		err = ledger.NoSuch("notification")
	}
	return found[id], err
}

// readNotifications reads notifications in one snapshot. It uses the primary, because a standby may lack
// a notification that was just accepted.
func (l *Ledger) readNotifications(ctx context.Context, ids []notifier.ID, tenant *string) (_ map[notifier.ID]*notifier.Notification, err error) {
	now, err := l.readNow(ctx)
	if err != nil {
		return nil, err
	}
	tx, err := l.reads.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly})
	if err != nil {
		return nil, fmt.Errorf("read a notification: %w", err)
	}
	defer func() { err = errors.Join(err, tx.Rollback(context.WithoutCancel(ctx))) }()
	found := make(map[notifier.ID]*notifier.Notification, len(ids))
	for _, day := range groupNIDsByDay(toNIDs(ids)) {
		t := timeline{tx: tx, now: now, ids: day}
		notifications, err := t.read(ctx, tenant)
		if err != nil {
			return nil, fmt.Errorf("read a notification: %w", err)
		}
		for _, n := range notifications {
			found[n.ID] = n
		}
	}
	return found, nil
}
