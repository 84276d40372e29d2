package adapter

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// ReceiptPoller is implemented by a channel whose provider has receipts, but no callbacks.
type ReceiptPoller interface {
	// PollReceipts returns the receipts that are ready for the messages with the given provider IDs, in any order. Their
	// state is sent or rejected. Their status must not quote an address or content.
	PollReceipts(ctx context.Context, providerIDs []string) ([]notifier.Receipt, error)
}

// ReplyTarget is a channel whose recipients can reply STOP.
type ReplyTarget interface {
	ReplySender() (sender string, hidesStart bool)
}

// Grouper is a channel whose messages can belong to a provider's unsubscribe groups.
type Grouper interface {
	UnsubscribeGroups(notifier.Content) []string
}

// ContentFinder is a channels.MessageFinder that finds messages by their address and content. A resend, a redrive or a
// repeating alert shares both with another delivery, whose message must not count as its own.
type ContentFinder interface {
	// LookupExcept is like Lookup, but ignores the messages for which skip returns true.
	LookupExcept(ctx context.Context, d *notifier.Delivery, since time.Time, skip func(providerID string, created time.Time) (bool, error)) (channels.Found, error)
}
