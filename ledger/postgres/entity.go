package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
)

// Admit decides whether a leased delivery with Terms.Versioned may be attempted. It
// returns ReasonNone, ReasonStale or ReasonEntityBusy.
func (l *Ledger) Admit(ctx context.Context, d *notifier.Delivery) (notifier.Reason, error) {
	reason, err := l.admitVersion(ctx, d.ID.Notification, d.Lane.Channel)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return notifier.ReasonStale, nil
	case err != nil:
		return "", fmt.Errorf("admit %v: %w", d.ID, err)
	}
	return reason, nil
}

// admitVersion returns pgx.ErrNoRows if the notification is not its entity's newest.
//
// It holds no lock between statements, so a stalled node cannot block Accept. None is needed: once the entity row names
// this notification, the previous version is never admitted again, and the next statement sees every lease under which
// that version was admitted.
//
// A permit can outlast its lease by many minutes, but blocks the next version only until the lease would have ended,
// because the worker starts no request after that. Workers of earlier releases might, so their permits block until they
// expire.
func (l *Ledger) admitVersion(ctx context.Context, nid [16]byte, channel notifier.Channel) (notifier.Reason, error) {
	const (
		find   = `SELECT (holders ->> $2::text)::uuid FROM entity WHERE nid = $1`
		leased = `SELECT EXISTS (SELECT 1 FROM lane l
			CROSS JOIN LATERAL (SELECT FROM q WHERE q.lane = l.id AND q.nid = $2 AND q.status <> 0
				AND NOT (q.status = 2 AND q.ended = ` + permitTag + ` AND q.leased_at + q.lease_ms * interval '1 millisecond' <= ` + sqlNow + `)
				OFFSET 0) q WHERE l.channel = $3)`
		hold = `UPDATE entity SET holders = holders || jsonb_build_object($2::text, nid) WHERE nid = $1 RETURNING nid`
	)
	var holder *[16]byte
	if err := l.hot.QueryRow(ctx, find, nid, channel).Scan(&holder); err != nil {
		return "", err
	}
	if holder != nil {
		if *holder == nid {
			return notifier.ReasonNone, nil
		}
		var busy bool
		if err := l.hot.QueryRow(ctx, leased, l.clockArgument(), *holder, channel).Scan(&busy); err != nil || busy {
			return notifier.ReasonEntityBusy, err
		}
	}
	if err := l.hot.QueryRow(ctx, hold, nid, channel).Scan(nil); err != nil {
		return "", err
	}
	l.commits.Add(1)
	return notifier.ReasonNone, nil
}
