package store

import (
	"context"

	"github.com/notifier/notifier"
)

// AttemptReader is an optional ledger interface for looking up one finished attempt.
type AttemptReader interface {
	// ReturnedUnsent reports whether owner itself recorded the attempt h as not sent when it
	// requeued the delivery.
	//
	// An attempt that the sweep ended must not count. After a restore, the sweep records
	// "not sent" for a lease whose permit was lost. A restore can remove the worker's own
	// record, but it cannot create one.
	ReturnedUnsent(ctx context.Context, owner notifier.Owner, h notifier.Hold) (bool, error)
}

// ReturnedUnsent calls the ledger's [AttemptReader]. It returns false if the ledger does not implement that interface.
func (l *Ledger) ReturnedUnsent(ctx context.Context, owner notifier.Owner, h notifier.Hold) (bool, error) {
	if reader, ok := l.Ledger.(AttemptReader); ok {
		return reader.ReturnedUnsent(ctx, owner, h)
	}
	return false, nil
}
