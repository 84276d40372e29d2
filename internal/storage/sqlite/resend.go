package sqlite

import (
	"context"
	"database/sql"
	"errors"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/feed"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// linkResend stores evidence of a resend on both deliveries. It omits why if the original was erased since it was read,
// and stores nothing if it was deleted. The outcome not_sent keeps the rows from counting as sends.
func (w *writer) linkResend(r *notifier.ResendView, created notifier.DeliveryID) error {
	const insert = `WITH link (nid, ordinal, owner, kind) AS (VALUES (?1, ?2, ?3, 'resend'), (?4, 0, ?5, 'resend_of'))
		INSERT INTO evidence (nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, started_at, at, person, why)
		SELECT link.nid, link.ordinal, 0, link.owner, link.kind, 'not_sent', '', '', '', 0, ?6, ?7, iif(original.recipient = '', '', ?8)
		FROM link CROSS JOIN notification original WHERE original.n = ` + itsNumber
	_, err := w.exec(insert, r.ResendOf.Notification[:], int64(r.ResendOf.Ordinal), created.String(),
		created.Notification[:], r.ResendOf.String(), toMicros(w.now), r.By, r.Why)
	return err
}

// isOutdatedResend reports whether in requires a revision that its original no longer has.
func (w *writer) isOutdatedResend(in *ledger.Intent) (bool, error) {
	if in.ResendIfRevision == nil {
		return false, nil
	}
	original, err := w.loadNotification(in.Resend.ResendOf.Notification)
	if err != nil {
		return false, err
	}
	return original.IsOutdated(in.ResendIfRevision), nil
}

// readOriginalKey returns the idempotency key of a tenant's resent notification, or "" if there is none of that type, or it
// was erased.
func readOriginalKey(ctx context.Context, tx *sql.Tx, tenant, typ string, id notifier.ID) (key string, err error) {
	const find = `SELECT key FROM notification n WHERE n.n = ` + itsNumber + ` AND tenant = ?2 AND type = ?3 AND NOT ` + feed.ErasedSQL
	err = tx.QueryRowContext(ctx, find, id[:], tenant, typ).Scan(&key)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	return key, err
}
