package adapter

import (
	"context"

	"github.com/notifier/notifier"
)

// ReceiptPoller is implemented by a channel whose provider has receipts, but no callbacks.
type ReceiptPoller interface {
	// PollReceipts returns the receipts that are ready for the messages with the given provider IDs, in any order. Their
	// state is sent or rejected. Their status must not quote an address or content.
	PollReceipts(ctx context.Context, providerIDs []string) ([]notifier.Receipt, error)
}
