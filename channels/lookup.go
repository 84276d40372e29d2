package channels

import (
	"context"
	"errors"
	"time"

	"github.com/notifier/notifier"
)

// ErrNoLookup is returned by Lookup when the account is not configured for
// lookups.
var ErrNoLookup = errors.New("the account does not support message lookup")

// MessageFinder is implemented by a Channel that can query its provider to resolve an
// unknown outcome.
type MessageFinder interface {
	// Lookup queries the provider for a message sent for delivery d by an attempt that
	// started no earlier than since. Finding nothing does not prove that nothing was sent.
	// An error means that the query failed. If the error is ErrNoLookup, retrying will not
	// help.
	Lookup(ctx context.Context, d *notifier.Delivery, since time.Time) (Found, error)
}

// Found is the result of a lookup.
type Found struct {
	// Sent is true if the provider has a message for the delivery.
	Sent bool
	// ProviderID is the provider's message ID, if any.
	ProviderID string
	// ProviderStatus is the status reported by the provider.
	ProviderStatus string
	// Failure is ReasonRefused or ReasonInvalidAddress if the provider has the message but could not
	// deliver it. The result then counts as a failure receipt with this reason and Cause.
	Failure notifier.Reason
	Cause   notifier.SuppressionCause
	// AskAgain is how long to wait before repeating a lookup that found nothing. It is
	// zero if the provider lists new messages immediately.
	AskAgain time.Duration
}
