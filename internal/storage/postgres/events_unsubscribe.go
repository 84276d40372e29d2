package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/feed"
)

// Unsubscribe is like Suppress, but in the same commit also records the unsubscribe for the tenant's event feed.
func (l *Ledger) Unsubscribe(ctx context.Context, s notifier.Suppression, id notifier.DeliveryID) (saved notifier.Suppression, err error) {
	const record = `INSERT INTO unsubscription (nid, ordinal, suppression, tenant, type, at)
		SELECT $1, $2, $3, tenant, $5, $6 FROM event_feed WHERE tenant = $4 AND active_until > $6 ON CONFLICT DO NOTHING`
	newID := l.suppressionID()
	err = l.inTransactionWithRetry(ctx, func(tx pgx.Tx, now time.Time) (err error) {
		if saved, err = l.insertSuppression(ctx, tx, newID, s); err == nil {
			_, err = tx.Exec(ctx, record, [16]byte(id.Notification), id.Ordinal, saved.ID, s.Tenant, s.Type, now)
		}
		return err
	})
	if err != nil {
		return notifier.Suppression{}, fmt.Errorf("unsubscribe: %w", err)
	}
	if saved.ID == newID {
		l.recordWrite(writtenRow{suppression: newID})
	}
	return saved, nil
}

// unpublishedUnsubscribesSQL selects the unsubscribes u that need an event, with their feeds f.
const unpublishedUnsubscribesSQL = ` FROM unsubscription u JOIN event_feed f USING (tenant) WHERE u.seq IS NULL`

// publishUnsubscribes appends events for up to limit unsubscribes, and returns their number.
func publishUnsubscribes(ctx context.Context, tx pgx.Tx, now time.Time, limit int) (int, error) {
	const (
		list = `SELECT u.nid, u.ordinal, u.tenant, u.type, u.at, f.head` + unpublishedUnsubscribesSQL + ` AND f.active_until > $1 ORDER BY u.at LIMIT $2`
		mark = `UPDATE unsubscription SET seq = $3 WHERE nid = $1 AND ordinal = $2 AND seq IS NULL`
	)
	rows, _ := tx.Query(ctx, list, now, limit) // CollectRows returns the error
	pending, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (c feed.Change, err error) {
		err = row.Scan((*[16]byte)(&c.Delivery.Notification), &c.Delivery.Ordinal, &c.Tenant, &c.Type, &c.At, &c.Head)
		return c, err
	})
	if err != nil {
		return 0, err
	}
	ids := make([]notifier.DeliveryID, len(pending))
	for i := range pending {
		ids[i] = pending[i].Delivery
	}
	var finished []feed.Change
	for day, ids := range groupByDay(ids) {
		unfinished, err := findWithoutOutcome(ctx, tx, day, ids)
		if err != nil {
			return 0, err
		}
		pending = slices.DeleteFunc(pending, func(c feed.Change) bool { return slices.Contains(unfinished, c.Delivery) })
		found, err := readChanges(ctx, tx, now, day, ids)
		if err != nil {
			return 0, err
		}
		finished = append(finished, found...)
	}
	events, err := appendEvents(ctx, tx, now, feed.Unsubscribes(pending, finished))
	if err != nil {
		return 0, err
	}
	var marks pgx.Batch
	for _, e := range events {
		marks.Queue(mark, [16]byte(e.Delivery.Notification), e.Delivery.Ordinal, e.Position.Sequence)
	}
	return len(events), tx.SendBatch(ctx, &marks).Close()
}

// findWithoutOutcome returns those deliveries of one day that exist but have no outcome yet.
func findWithoutOutcome(ctx context.Context, tx pgx.Tx, day int64, ids []notifier.DeliveryID) ([]notifier.DeliveryID, error) {
	const find = `SELECT s.nid, s.ordinal FROM unnest($1::uuid[], $2::int[]) s(nid, ordinal)
		WHERE EXISTS (SELECT 1 FROM delivery WHERE nid = s.nid AND ordinal = s.ordinal AND nid BETWEEN $day OFFSET 0)
			AND NOT EXISTS (SELECT 1 FROM outcome WHERE nid = s.nid AND ordinal = s.ordinal AND nid BETWEEN $day OFFSET 0)`
	nids, ordinals := splitIDs(ids)
	rows, _ := tx.Query(ctx, withDayBounds(find, day), nids, ordinals) // CollectRows returns the error
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (id notifier.DeliveryID, err error) {
		err = row.Scan((*[16]byte)(&id.Notification), &id.Ordinal)
		return id, err
	})
}
