package admin

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
)

// Details holds the fields of a delivery that the dashboard needs and the API omits.
type Details struct {
	// Address is complete and must be masked for display.
	Address string
	// MessageID is an email's Message-ID header, if it can still be derived.
	MessageID string
	// ContentRemoved is true after erasure or the end of content retention.
	ContentRemoved bool
}

type messageIdentifier interface {
	MessageID(*notifier.Delivery) string
}

// Inspect returns the details of a tenant's delivery.
func (s *Service) Inspect(ctx context.Context, tenant string, d *notifier.DeliveryState) (Details, error) {
	ledger, ok := s.ledger.Ledger.(store.StoredDeliveries)
	if !ok {
		return Details{}, nil
	}
	stored, err := store.Read(ctx, func(ctx context.Context) (*notifier.Delivery, error) { return ledger.StoredDelivery(ctx, tenant, d.ID) })
	if err != nil {
		return Details{}, err
	}
	details := Details{Address: stored.Address.Value, ContentRemoved: stored.Content == nil}
	if account, ok := s.rules().Accounts[d.Channel][d.Account].(messageIdentifier); ok {
		details.MessageID = account.MessageID(stored)
	}
	return details, nil
}
