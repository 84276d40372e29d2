package ledger

import "context"

// Prober checks that the ledger is writable.
type Prober interface {
	// Probe checks that the ledger is writable by committing a test write similar to storing
	// a notification. It creates no notification.
	Probe(ctx context.Context) error
}
