package sqlite

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/feed"
)

// Unsubscribe is like Suppress, but in the same commit also records the unsubscribe for the tenant's event feed.
func (l *Ledger) Unsubscribe(ctx context.Context, s notifier.Suppression, id notifier.DeliveryID) (saved notifier.Suppression, err error) {
	const record = `INSERT INTO unsubscription (nid, ordinal, suppression, tenant, type, at)
		SELECT ?1, ?2, ?3, tenant, ?5, ?6 FROM event_feed WHERE tenant = ?4 AND active_until > ?6 ON CONFLICT DO NOTHING`
	return writeValue(ctx, l, "unsubscribe", func(w *writer) (saved notifier.Suppression, err error) {
		if saved, err = w.insertSuppression(s); err == nil {
			_, err = w.exec(record, id.Notification[:], int64(id.Ordinal), saved.ID, s.Tenant, s.Type, toMicros(w.now))
		}
		return saved, err
	})
}

// unpublishedUnsubscribesSQL selects the unsubscribes u that need an event, with their feeds f. An unsubscribe waits
// until its delivery has finished.
const unpublishedUnsubscribesSQL = ` FROM unsubscription u INDEXED BY unsubscription_unpublished CROSS JOIN event_feed f ON f.tenant = u.tenant
	WHERE u.seq IS NULL AND NOT EXISTS (SELECT 1 FROM queue q WHERE q.nid = u.nid AND q.ordinal = u.ordinal)`

// publishUnsubscribes appends events for up to limit unsubscribes, and returns their number.
func (w *writer) publishUnsubscribes(limit int) (int, error) {
	const (
		list = `SELECT u.nid, u.ordinal, u.at, u.tenant, u.type, f.head` + unpublishedUnsubscribesSQL + ` AND f.active_until > ? ORDER BY u.at LIMIT ?`
		mark = `UPDATE unsubscription SET seq = ? WHERE nid = ? AND ordinal = ? AND seq IS NULL`
	)
	var pending []feed.Change
	err := w.forEachRow(list, func(r row) error {
		pending = append(pending, feed.Change{Delivery: scanDeliveryID(r), At: r.time(2), Tenant: r.str(3), Type: r.str(4), Head: r.int(5)})
		return nil
	}, toMicros(w.now), int64(limit))
	if err != nil || len(pending) == 0 {
		return 0, err
	}
	finished, err := w.readChanges(list, toMicros(w.now), int64(limit))
	if err != nil {
		return 0, err
	}
	events, err := w.appendEvents(feed.Unsubscribes(pending, finished))
	if err != nil {
		return 0, err
	}
	for _, e := range events {
		if _, err := w.exec(mark, e.Position.Sequence, e.Delivery.Notification[:], int64(e.Delivery.Ordinal)); err != nil {
			return 0, err
		}
	}
	return len(events), nil
}
