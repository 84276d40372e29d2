package store

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/addressee"
)

// Unsubscriber stores unsubscribes together with their events, and the choices that providers have reported.
type Unsubscriber interface {
	// Unsubscribe is like Suppress. In the same commit, it records that the recipient used the link of delivery id,
	// which need not exist any more. The feed reports each pair of a delivery and a suppression once.
	Unsubscribe(ctx context.Context, s notifier.Suppression, id notifier.DeliveryID) (notifier.Suppression, error)
	// HasChoice reports whether RecordChoice was called with digest.
	HasChoice(ctx context.Context, digest string) (bool, error)
	// RecordChoice records that a provider's report of an opt-out or opt-in was applied. It is idempotent.
	RecordChoice(ctx context.Context, digest string) error
}

// ApplyChoiceOnce calls apply, which must be idempotent, unless it has succeeded for digest before. A ledger that is not
// an Unsubscriber always calls it.
func (l *Ledger) ApplyChoiceOnce(ctx context.Context, digest string, apply func(context.Context) error) error {
	// A provider may not retry, so continue if it disconnects.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), Timeout)
	defer cancel()
	if l.unsubscriber == nil {
		return apply(ctx)
	}
	if seen, err := l.unsubscriber.HasChoice(ctx, digest); seen || err != nil {
		return err
	}
	if err := apply(ctx); err != nil {
		return err
	}
	return l.unsubscriber.RecordChoice(ctx, digest)
}

// Unsubscribe stores the suppression for a delivery's unsubscribe link and, if the ledger is an Unsubscriber, its event.
func (l *Ledger) Unsubscribe(ctx context.Context, s notifier.Suppression, id notifier.DeliveryID) (notifier.Suppression, error) {
	if l.unsubscriber != nil {
		return l.unsubscriber.Unsubscribe(ctx, s, id)
	}
	return l.Suppress(ctx, s)
}

// AddressBook relates addresses to recipients.
type AddressBook interface {
	// Addressees returns the addressee of each delivery of a tenant's notifications, in any order. It omits
	// notifications that are not found.
	Addressees(ctx context.Context, tenant string, ids []notifier.ID) ([]addressee.Addressee, error)
}

// Addressees returns nothing unless the ledger is an AddressBook.
func (l *Ledger) Addressees(ctx context.Context, tenant string, ids []notifier.ID) ([]addressee.Addressee, error) {
	if l.addressBook != nil && len(ids) > 0 {
		return l.addressBook.Addressees(ctx, tenant, ids)
	}
	return nil, nil
}
