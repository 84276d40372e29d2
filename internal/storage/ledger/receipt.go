package ledger

import (
	"context"
	"time"

	"github.com/notifier/notifier"
)

// Receipts matches provider receipts to deliveries.
type Receipts interface {
	// Delivery returns a delivery and its state, whichever tenant owns it. The message
	// content and policy settings are omitted, except for Terms.Secret, which keeps a bounce that
	// quotes the message out of the log. An unknown id returns a *notifier.Error with CodeNotFound.
	Delivery(ctx context.Context, id notifier.DeliveryID) (*notifier.Delivery, *notifier.DeliveryState, error)
	// KeepReceipt stores a receipt whose delivery was not found. It is idempotent.
	KeepReceipt(ctx context.Context, r notifier.Receipt) error
	// KeptReceipts returns up to limit receipts that matched no delivery on arrival but
	// match one now. It also deletes stored receipts older than keep, and returns the number
	// deleted as givenUp.
	KeptReceipts(ctx context.Context, keep time.Duration, limit int) (found []notifier.Receipt, givenUp int, err error)
	// DropReceipt deletes a stored receipt after it has been processed.
	DropReceipt(ctx context.Context, r notifier.Receipt) error
}

// Outline builds a partial Delivery for the delivery at the given index of n, for
// implementations of Receipts.Delivery. It does not set the address, priority or Terms.Secret.
func Outline(n *notifier.Notification, ordinal uint16) *notifier.Delivery {
	d := &n.Deliveries[ordinal]
	return &notifier.Delivery{ID: d.ID, Tenant: n.Tenant, Key: n.Key, Type: n.Type, Recipient: n.Recipient, Order: n.Order,
		Lane: notifier.Lane{Channel: d.Channel, Account: d.Account}, RedriveOf: d.RedriveOf, AcceptedAt: n.AcceptedAt, ExpiresAt: n.ExpiresAt}
}
