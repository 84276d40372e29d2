package store

import (
	"context"

	"github.com/notifier/notifier"
)

// StoredDeliveries is an optional ledger interface for the fields that the API omits.
type StoredDeliveries interface {
	// StoredDelivery returns a tenant's delivery with Address, EffectKey, Terms.Secret and
	// Content set. Content is nil if it has been removed.
	StoredDelivery(ctx context.Context, tenant string, id notifier.DeliveryID) (*notifier.Delivery, error)
}
