package ledger

import (
	"context"

	"github.com/notifier/notifier"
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
