package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger"
)

// Delivery returns the addressing and state of any tenant's delivery, without content
// or terms other than Secret, or a *notifier.Error with CodeNotFound.
func (l *Ledger) Delivery(ctx context.Context, id notifier.DeliveryID) (*notifier.Delivery, *notifier.DeliveryState, error) {
	t, err := l.timelines.Do(ctx, id.Notification)
	if err != nil {
		return nil, nil, err
	}
	n, err := t.show()
	if err != nil {
		return nil, nil, err
	}
	if int(id.Ordinal) >= len(n.Deliveries) {
		return nil, nil, ledger.NoSuch("delivery")
	}
	d := ledger.Outline(n, id.Ordinal)
	d.Lane = t.records[id.Ordinal].Delivery.Lane
	d.Address = t.records[id.Ordinal].Delivery.Address
	d.Terms.Secret = t.records[id.Ordinal].Delivery.Terms.Secret
	return d, &n.Deliveries[id.Ordinal], nil
}

// KeepReceipt stores a receipt whose delivery was not found. It is idempotent.
func (l *Ledger) KeepReceipt(ctx context.Context, r notifier.Receipt) error {
	const insert = `INSERT INTO receipt (nid, ch, kind, message, body, at) SELECT $2, $3, $4, $5, $6, ` + sqlNow + ` ON CONFLICT DO NOTHING`
	r.ProviderStatus, r.ProviderID = sanitizeText(r.ProviderStatus), sanitizeText(r.ProviderID)
	body, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode a receipt: %w", err)
	}
	if _, err := l.hot.Exec(ctx, insert, l.clockArgument(), [16]byte(r.Delivery.Notification), r.Delivery.Ordinal, r.Kind(), r.ProviderID, string(body)); err != nil {
		return fmt.Errorf("store unmatched receipt: %w", err)
	}
	l.commits.Add(1)
	return nil
}

// KeptReceipts returns up to limit stored receipts whose delivery now exists. It also
// deletes receipts older than keep and returns their count.
func (l *Ledger) KeptReceipts(ctx context.Context, keep time.Duration, limit int) (found []notifier.Receipt, givenUp int, err error) {
	const (
		match = `SELECT r.body FROM receipt r WHERE EXISTS (SELECT 1 FROM delivery d WHERE d.nid = r.nid AND d.nid BETWEEN $day AND d.ch = r.ch) ORDER BY r.at LIMIT $1`
		old   = `DELETE FROM receipt WHERE at <= $1`
	)
	bounded, err := l.limitToDays(ctx, match, `SELECT nid FROM receipt`)
	if err != nil {
		return nil, 0, fmt.Errorf("find unmatched receipts: %w", err)
	}
	if bounded == "" {
		return nil, 0, nil
	}
	now, err := l.readNow(ctx)
	if err != nil {
		return nil, 0, err
	}
	rows, _ := l.reads.Query(ctx, bounded, limit) // ForEachRow returns the error
	var body string
	_, err = pgx.ForEachRow(rows, []any{&body}, func() error {
		var r notifier.Receipt
		err := json.Unmarshal([]byte(body), &r)
		found = append(found, r)
		return err
	})
	if err != nil {
		return nil, 0, fmt.Errorf("match receipts to deliveries: %w", err)
	}
	tag, err := l.hot.Exec(ctx, old, now.Add(-keep))
	if err != nil {
		return nil, 0, fmt.Errorf("delete old unmatched receipts: %w", err)
	}
	return found, int(tag.RowsAffected()), nil
}

// DropReceipt deletes a stored receipt after it has been processed.
func (l *Ledger) DropReceipt(ctx context.Context, r notifier.Receipt) error {
	const drop = `DELETE FROM receipt WHERE nid = $1 AND ch = $2 AND kind = $3 AND message = $4`
	if _, err := l.hot.Exec(ctx, drop, [16]byte(r.Delivery.Notification), r.Delivery.Ordinal, r.Kind(), sanitizeText(r.ProviderID)); err != nil {
		return fmt.Errorf("drop a receipt: %w", err)
	}
	return nil
}
