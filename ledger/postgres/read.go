package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/attachment"
	"github.com/notifier/notifier/ledger"
)

// Notification returns a tenant's notification with all its deliveries and
// attempts, or a *notifier.Error with CodeNotFound.
func (l *Ledger) Notification(ctx context.Context, tenant string, id notifier.ID) (*notifier.Notification, error) {
	return l.read(ctx, id, &tenant)
}

// ByKey returns the newest notification with the given idempotency key, while the key
// is retained. Errors are as for Notification.
func (l *Ledger) ByKey(ctx context.Context, tenant, key string) (*notifier.Notification, error) {
	if key != text(key) {
		return nil, ledger.NoSuch("notification") // no key is like this
	}
	var nid [16]byte
	err := l.reads.QueryRow(ctx, `SELECT nid FROM idem WHERE tenant = $1 AND key = $2`, tenant, key).Scan(&nid)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, ledger.NoSuch("notification")
	}
	if err != nil {
		return nil, fmt.Errorf("find notification by idempotency key: %w", err)
	}
	return l.read(ctx, nid, &tenant)
}

// read reads a notification, of a tenant or of any, in one snapshot, from the primary: a
// standby may not have heard yet of what its own caller was told.
func (l *Ledger) read(ctx context.Context, id notifier.ID, tenant *string) (n *notifier.Notification, err error) {
	const find = `SELECT n.nid, n.tenant, n.key, p.type, n.recipient, p.ord, p.version, n.accepted_at, n.send_at, n.expires_at, n.repeats, n.attachments
		FROM notification n JOIN policy p ON p.id = n.policy
		WHERE n.nid = $1 AND n.nid BETWEEN $day AND ($2::text IS NULL OR n.tenant = $2)`
	now, err := l.readNow(ctx)
	if err != nil {
		return nil, err
	}
	tx, err := l.reads.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly})
	if err != nil {
		return nil, fmt.Errorf("read a notification: %w", err)
	}
	defer func() { err = errors.Join(err, tx.Rollback(context.WithoutCancel(ctx))) }()
	n = new(notifier.Notification)
	var nid [16]byte
	var accepted time.Time
	var files []byte
	var sendAt, expiresAt pgtype.Timestamptz
	err = tx.QueryRow(ctx, onDay(find, dayOf(id)), [16]byte(id), tenant).Scan(&nid, &n.Tenant, &n.Key, &n.Type, &n.Recipient, &n.Order, &n.PolicyVersion,
		&accepted, &sendAt, &expiresAt, &n.Repeats, &files)
	if err == nil {
		n.Attachments, err = attachment.DecodeList(files)
	}
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, ledger.NoSuch("notification")
	}
	if err != nil {
		return nil, fmt.Errorf("read a notification: %w", err)
	}
	n.ID, n.AcceptedAt, n.SendAt, n.ExpiresAt = nid, accepted.UTC(), timeOf(sendAt), timeOf(expiresAt)
	t := timeline{tx: tx, now: now, id: n.ID}
	if err = t.read(ctx); err == nil {
		err = t.records.Show(n)
	}
	if err != nil {
		return nil, fmt.Errorf("read notification %v: %w", n.ID, err)
	}
	return n, nil
}
