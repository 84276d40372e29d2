package sqlite

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/flow"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Delivery returns the addressing and state of any tenant's delivery, without content
// or terms other than Secret, or a *notifier.Error with CodeNotFound.
func (l *Ledger) Delivery(ctx context.Context, id notifier.DeliveryID) (*notifier.Delivery, *notifier.DeliveryState, error) {
	t, err := l.readTimeline(ctx, func(*conn) (notifier.ID, error) { return id.Notification, nil })
	if err != nil {
		return nil, nil, err
	}
	if int(id.Ordinal) >= len(t.records) {
		return nil, nil, ledger.NoSuch("notification")
	}
	n, err := t.show()
	if err != nil {
		return nil, nil, err
	}
	records := t.records
	d := ledger.Outline(n, id.Ordinal)
	d.Lane = flow.Base(records[id.Ordinal].Delivery.Lane)
	d.Address = records[id.Ordinal].Delivery.Address
	d.Terms.Secret = records[id.Ordinal].Delivery.Terms.Secret
	return d, &n.Deliveries[id.Ordinal], nil
}

// KeepReceipt stores a receipt whose delivery was not found. It is idempotent.
func (l *Ledger) KeepReceipt(ctx context.Context, r notifier.Receipt) error {
	const insert = `INSERT INTO receipt (nid, ordinal, kind, message, body, at) VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING`
	body, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode a receipt: %w", err)
	}
	return l.write(ctx, "store unmatched receipt", func(w *writer) error {
		_, err := w.exec(insert, r.Delivery.Notification[:], int64(r.Delivery.Ordinal), string(ledger.ReceiptKind(&r)), r.ProviderID, string(body), toMicros(w.now))
		return err
	})
}

// KeptReceipts returns up to limit stored receipts whose delivery now exists. It also
// deletes receipts older than keep and returns their count. If one step fails, the other's result is still valid.
func (l *Ledger) KeptReceipts(ctx context.Context, keep time.Duration, limit int) (found []notifier.Receipt, givenUp int, err error) {
	const (
		match = `SELECT r.body FROM receipt r WHERE EXISTS (SELECT 1 FROM queue q WHERE q.nid = r.nid AND q.ordinal = r.ordinal)
			OR EXISTS (SELECT 1 FROM outcome o WHERE o.nid = r.nid AND o.ordinal = r.ordinal) ORDER BY r.at LIMIT ?`
		old = `DELETE FROM receipt WHERE at <= ?`
	)
	found, matchErr := writeValue(ctx, l, "match receipts to deliveries", func(w *writer) (found []notifier.Receipt, err error) {
		err = w.forEachRow(match, func(row row) error {
			var r notifier.Receipt
			err := json.Unmarshal([]byte(row.str(0)), &r)
			found = append(found, r)
			return err
		}, int64(limit))
		return found, err
	})
	deleted, deleteErr := writeValue(ctx, l, "delete old unmatched receipts", func(w *writer) (int64, error) {
		return w.exec(old, toMicros(w.now.Add(-keep)))
	})
	return found, int(deleted), errors.Join(matchErr, deleteErr)
}

// DropReceipt deletes a stored receipt after it has been processed.
func (l *Ledger) DropReceipt(ctx context.Context, r notifier.Receipt) error {
	const drop = `DELETE FROM receipt WHERE nid = ? AND ordinal = ? AND kind = ? AND message = ?`
	return l.write(ctx, "drop a receipt", func(w *writer) error {
		_, err := w.exec(drop, r.Delivery.Notification[:], int64(r.Delivery.Ordinal), string(ledger.ReceiptKind(&r)), r.ProviderID)
		return err
	})
}
