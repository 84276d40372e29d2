package ledger

import (
	"context"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// Suppressor stores suppressions, the rules that block messages to an address or
// recipient. When a delivery is leased, the ledger reports any matching rule in
// Leased.Suppressed. Complete can store a new rule together with a delivery's outcome.
type Suppressor interface {
	// Suppress creates a suppression and fills in its ID and timestamps, keeping a non-zero
	// Since. If an active suppression has the same address or recipient, channel, type and
	// cause, Suppress returns it instead. If an address is reported invalid again, the
	// existing suppression's Since moves forward to the newer report.
	Suppress(ctx context.Context, s notifier.Suppression) (notifier.Suppression, error)
	// Unsuppress ends a tenant's suppression and records who did so and why. It is
	// idempotent, and reports whether this call ended it. An unknown id returns a
	// *notifier.Error with CodeNotFound.
	Unsuppress(ctx context.Context, tenant, id, by, why string) (s notifier.Suppression, ended bool, err error)
	// Suppressions returns up to f.Limit suppressions, newest first.
	Suppressions(ctx context.Context, f notifier.SuppressionFilter) ([]notifier.Suppression, error)
}

// MarkSuppressed records s in l if s matches the delivery and outranks any suppression already
// recorded. Unsubscribes and complaints rank highest, because they can also stop a route.
// If s differs from the delivery only in its type, it is added to l.OtherTypes.
func MarkSuppressed(l *Leased, s *notifier.Suppression) {
	optOuts := []notifier.SuppressionCause{notifier.CauseComplaint, notifier.CauseUnsubscribe}
	switch {
	case s.By == reach.ByChoice:
		l.Replied = true
	case s.Type != "" && s.Type != l.Type:
		renamed := *s
		renamed.Type = l.Type
		if renamed.Matches(&l.Delivery) {
			l.OtherTypes = append(l.OtherTypes, *s)
		}
	case s.Matches(&l.Delivery) && (l.Suppressed == "" || slices.Index(optOuts, s.Cause) > slices.Index(optOuts, l.Cause)):
		l.Suppressed = s.ID
		l.Cause = s.Cause
	}
}
