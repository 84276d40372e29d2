package ledger

import (
	"context"
	"time"

	"github.com/notifier/notifier"
)

// Reader queries notifications and queue statistics.
type Reader interface {
	// Notification returns a tenant's notification with all its deliveries and
	// attempts, or an *notifier.Error with CodeNotFound.
	Notification(ctx context.Context, tenant string, id notifier.ID) (*notifier.Notification, error)
	// ByKey returns the newest notification with the given idempotency key, while the
	// key is retained. Errors are as for Notification.
	ByKey(ctx context.Context, tenant, key string) (*notifier.Notification, error)
	// Backlog counts unfinished and unknown deliveries for metrics.
	Backlog(ctx context.Context) ([]Backlog, error)
	// Unknowns counts unresolved unknown outcomes by type.
	Unknowns(ctx context.Context) ([]Unknowns, error)
}

// Contents reads rendered messages.
type Contents interface {
	// Content returns the rendered message of a tenant's delivery, or a *notifier.Error with
	// CodeNotFound if it is missing or was removed. If the delivery's policy declared secret
	// data, Content returns the error from SecretContent instead.
	Content(ctx context.Context, tenant string, id notifier.DeliveryID) (notifier.Content, error)
}

// Finder finds deliveries with an unknown outcome that a query to the provider could
// resolve.
type Finder interface {
	// LookupCandidates returns up to limit deliveries whose status should be queried from the
	// provider. These have the policy setting "unknown: lookup" and ended as unknown at or
	// after the given time. Deliveries that were already queried or confirmed as sent are
	// excluded.
	LookupCandidates(ctx context.Context, since time.Time, limit int) ([]LookupCandidate, error)
}

// NoSuch returns the error for a resource that does not exist or belongs to another
// tenant.
func NoSuch(what string) error {
	return &notifier.Error{Code: notifier.CodeNotFound, Message: "there is no such " + what}
}

// NoContent returns the error for a delivery whose content has been removed.
func NoContent() error {
	return &notifier.Error{Code: notifier.CodeNotFound, Message: "the content of this delivery has been removed"}
}
