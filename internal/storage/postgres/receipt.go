package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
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
	const insert = `INSERT INTO receipt (nid, ordinal, kind, message, body, at) SELECT $2, $3, $4, $5, $6, ` + sqlNow + ` ON CONFLICT DO NOTHING`
	r.ProviderStatus, r.ProviderID = sanitizeText(r.ProviderStatus), sanitizeText(r.ProviderID)
	body, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode a receipt: %w", err)
	}
	if _, err := l.hot.Exec(ctx, insert, l.clockArgument(), [16]byte(r.Delivery.Notification), r.Delivery.Ordinal, ledger.ReceiptKind(&r), r.ProviderID, string(body)); err != nil {
		return fmt.Errorf("store unmatched receipt: %w", err)
	}
	l.commits.Add(1)
	return nil
}

// KeptReceipts returns up to limit stored receipts whose delivery now exists. It also
// deletes receipts older than keep and returns their count. If one step fails, the other's result is still valid.
func (l *Ledger) KeptReceipts(ctx context.Context, keep time.Duration, limit int) (found []notifier.Receipt, givenUp int, err error) {
	found, matchErr := l.matchReceipts(ctx, limit)
	givenUp, deleteErr := l.deleteOldReceipts(ctx, keep)
	return found, givenUp, errors.Join(matchErr, deleteErr)
}

func (l *Ledger) matchReceipts(ctx context.Context, limit int) (found []notifier.Receipt, err error) {
	const match = `SELECT r.body FROM receipt r
		WHERE EXISTS (SELECT 1 FROM delivery d WHERE d.nid = r.nid AND d.nid BETWEEN $day AND d.ordinal = r.ordinal OFFSET 0) ORDER BY r.at LIMIT $1`
	bounded, err := l.limitToDays(ctx, match, `SELECT nid FROM receipt`)
	if err != nil {
		return nil, fmt.Errorf("find unmatched receipts: %w", err)
	}
	if bounded == "" {
		return nil, nil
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
		return nil, fmt.Errorf("match receipts to deliveries: %w", err)
	}
	return found, nil
}

func (l *Ledger) deleteOldReceipts(ctx context.Context, keep time.Duration) (int, error) {
	const old = `DELETE FROM receipt WHERE at <= ` + sqlNow + ` - $2::bigint * interval '1 microsecond'`
	tag, err := l.hot.Exec(ctx, old, l.clockArgument(), keep.Microseconds())
	if err != nil {
		return 0, fmt.Errorf("delete old unmatched receipts: %w", err)
	}
	return int(tag.RowsAffected()), nil
}

// DropReceipt deletes a stored receipt after it has been processed.
func (l *Ledger) DropReceipt(ctx context.Context, r notifier.Receipt) error {
	const drop = `DELETE FROM receipt WHERE nid = $1 AND ordinal = $2 AND kind = $3 AND message = $4`
	if _, err := l.hot.Exec(ctx, drop, [16]byte(r.Delivery.Notification), r.Delivery.Ordinal, ledger.ReceiptKind(&r), sanitizeText(r.ProviderID)); err != nil {
		return fmt.Errorf("drop a receipt: %w", err)
	}
	return nil
}
