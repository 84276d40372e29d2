package ledger

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// Outline builds a partial Delivery for the delivery at the given index of n, for
// a ledger's Delivery method. It does not set the address, priority or Terms.Secret.
func Outline(n *notifier.Notification, ordinal uint16) *notifier.Delivery {
	d := &n.Deliveries[ordinal]
	return &notifier.Delivery{ID: d.ID, Tenant: n.Tenant, Key: reach.WholeKey(n), Type: n.Type, Recipient: n.Recipient, Order: n.Order,
		Lane: notifier.Lane{Channel: d.Channel, Account: d.Account}, RedriveOf: d.RedriveOf, AcceptedAt: n.AcceptedAt, ExpiresAt: n.ExpiresAt}
}
