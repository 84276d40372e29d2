package postgres

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/feed"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// linkResendSQL stores evidence of a resend on both deliveries. It omits why if the original was erased since it was
// read, and stores nothing if it was deleted. The lock serializes it with both. The outcome not_sent keeps the rows
// from counting as sends.
const linkResendSQL = `INSERT INTO evidence (nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, at, person, why)
	SELECT link.nid, link.ordinal, 0, link.owner, link.kind, 'not_sent', '', '', '', $6, $7, CASE WHEN original.erased THEN '' ELSE $8 END
	FROM (VALUES ($1::uuid, $2::int, $3::text, 'resend'), ($4::uuid, 0, $5::text, 'resend_of')) AS link(nid, ordinal, owner, kind),
		(SELECT recipient = '' AS erased FROM notification WHERE nid = $1 AND nid BETWEEN $day FOR SHARE) original`

func (a *acceptCall) hasResends(which []int) bool {
	return slices.ContainsFunc(which, func(i int) bool { return a.intents[i].Resend != nil })
}

// errOutdatedResend rolls back an insert that included an outdated resend.
var errOutdatedResend = errors.New("the original of a resend has changed")

// insertAndLinkResends is like runInsert, and links the new resends to their originals in the same commit. That needs an
// explicit transaction, because the accept statement determines the new IDs.
//
// If a resend is outdated, it records that as the intent's result and stores nothing. The caller must then insert the
// intents that are still open.
func (a *acceptCall) insertAndLinkResends(ctx context.Context, c pooledConn, statement string, args []any) (inserted insertedIntents, err error) {
	err = pgx.BeginTxFunc(ctx, c.conn, readCommitted, func(tx pgx.Tx) (err error) {
		if inserted, err = a.runInsert(ctx, tx, statement, args); err != nil {
			return err
		}
		// The keys are sorted and start with the original's ID, so a tenant's rows are locked in the order of an erasure.
		for at, i := range a.open {
			r := a.intents[i].Resend
			if r == nil || !inserted.stored[i] {
				continue
			}
			outdated, err := a.l.isOutdatedResend(ctx, tx, &a.intents[i])
			if err != nil {
				return err
			}
			if outdated {
				a.out[i].Outdated = true
				a.open = slices.Delete(a.open, at, at+1)
				return errOutdatedResend
			}
			created := notifier.DeliveryID{Notification: inserted.ids[i]}
			_, err = tx.Exec(ctx, withDayBounds(linkResendSQL, idDay(r.ResendOf.Notification)),
				[16]byte(r.ResendOf.Notification), int32(r.ResendOf.Ordinal), created.String(),
				[16]byte(created.Notification), r.ResendOf.String(), inserted.at, sanitizeText(r.By), sanitizeText(r.Why))
			if err != nil {
				return err
			}
		}
		return nil
	})
	return inserted, err
}

// isOutdatedResend reports whether in requires a revision that its original no longer has. It takes the same lock as a
// redrive, so the result holds until tx ends.
func (l *Ledger) isOutdatedResend(ctx context.Context, tx pgx.Tx, in *ledger.Intent) (bool, error) {
	if in.ResendIfRevision == nil {
		return false, nil
	}
	id := in.Resend.ResendOf.Notification
	if err := lockNotifications(ctx, tx, in.Tenant, [][16]byte{id}); err != nil {
		return false, err
	}
	all, err := l.loadNotifications(ctx, tx, in.Tenant, [][16]byte{id}, nil)
	if err != nil {
		return false, err
	}
	original := all.byID[id] // nil if retention has deleted it
	return original != nil && original.IsOutdated(in.ResendIfRevision), nil
}

// readOriginalKey returns the idempotency key of a tenant's resent notification, or "" if there is none of that type, or it
// was erased.
func readOriginalKey(ctx context.Context, tx pgx.Tx, tenant, typ string, id notifier.ID) (key string, err error) {
	// It has no day bounds, because an application can put any ID in a key, and each day would prepare a statement.
	const find = `SELECT n.key FROM notification n JOIN policy p ON p.id = n.policy WHERE n.nid = $1 AND n.tenant = $2 AND p.type = $3
		AND NOT ` + feed.ErasedSQL
	err = tx.QueryRow(ctx, find, [16]byte(id), tenant, typ).Scan(&key)
	if errors.Is(err, pgx.ErrNoRows) {
		return "", nil
	}
	return key, err
}
