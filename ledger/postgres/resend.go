package postgres

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
)

// linkResendSQL stores evidence of a resend on both deliveries. It omits why if the original was erased since it was
// read, and stores nothing if it was deleted. The lock serializes it with both. The outcome not_sent keeps the rows
// from counting as sends.
const linkResendSQL = `INSERT INTO evidence (nid, ch, fence, owner, kind, outcome, reason, provider_status, provider_id, at, person, why)
	SELECT link.nid, link.ch, 0, link.owner, link.kind, 'not_sent', '', '', '', $6, $7, CASE WHEN original.erased THEN '' ELSE $8 END
	FROM (VALUES ($1::uuid, $2::int, $3::text, 'resend'), ($4::uuid, 0, $5::text, 'resend_of')) AS link(nid, ch, owner, kind),
		(SELECT recipient = '' AS erased FROM notification WHERE nid = $1 AND nid BETWEEN $day FOR SHARE) original`

func (a *acceptCall) hasResends(which []int) bool {
	return slices.ContainsFunc(which, func(i int) bool { return a.intents[i].Resend != nil })
}

// insertAndLinkResends is like runInsert, and links the new resends to their originals in the same commit. That needs an
// explicit transaction, because the accept statement determines the new IDs.
func (a *acceptCall) insertAndLinkResends(ctx context.Context, c pooledConn, statement string, args []any) (inserted insertedIntents, err error) {
	err = pgx.BeginTxFunc(ctx, c.conn, readCommitted, func(tx pgx.Tx) (err error) {
		if inserted, err = a.runInsert(ctx, tx, statement, args); err != nil {
			return err
		}
		links := new(pgx.Batch)
		// The keys are sorted and start with the original's ID, so a tenant's rows are locked in the order of an erasure.
		for _, i := range a.open {
			r := a.intents[i].Resend
			if r == nil || !inserted.stored[i] {
				continue
			}
			created := notifier.DeliveryID{Notification: inserted.ids[i]}
			links.Queue(withDayBounds(linkResendSQL, idDay(r.ResendOf.Notification)),
				[16]byte(r.ResendOf.Notification), int32(r.ResendOf.Ordinal), created.String(),
				[16]byte(created.Notification), r.ResendOf.String(), inserted.at, sanitizeText(r.By), sanitizeText(r.Why))
		}
		return tx.SendBatch(ctx, links).Close()
	})
	return inserted, err
}

// readOriginalKey returns the idempotency key of a tenant's resent notification, or "" if there is none of that type.
func readOriginalKey(ctx context.Context, tx pgx.Tx, tenant, typ string, id notifier.ID) (key string, err error) {
	// It has no day bounds, because an application can put any ID in a key, and each day would prepare a statement.
	const find = `SELECT n.key FROM notification n JOIN policy p ON p.id = n.policy WHERE n.nid = $1 AND n.tenant = $2 AND p.type = $3`
	err = tx.QueryRow(ctx, find, [16]byte(id), tenant, typ).Scan(&key)
	if errors.Is(err, pgx.ErrNoRows) {
		return "", nil
	}
	return key, err
}
