package store

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger"
)

// BuiltIn has the capabilities of both built-in ledgers. The server stores its ledger as a BuiltIn, so a method
// that is renamed or changed fails compilation instead of disabling a feature.
type BuiltIn interface {
	ledger.Ledger
	ledger.Canceller
	ledger.Contents
	ledger.Redriver
	ledger.Resolver
	ledger.Searcher
	ledger.Tallier
	ledger.ToSettler
	Actor
	AddressBook
	Admitter
	AttachmentLoader
	AttemptReader
	Eraser
	EventLog
	Fanouts
	Importer
	RegionBinder
	Router
	StoredDeliveries
	TenantFinder
	TenantLister
	Unparker
	Unsubscriber
	Upgrader
}

// Shared has the additional capabilities of the ledger that several nodes share.
type Shared interface {
	ledger.Marker
	ledger.Timekeeper
	BatchReader
	failoverGate
}

// AttachmentLoader is a ledger that stores Intent.Attachments.
type AttachmentLoader interface {
	// Attachments returns a notification's files, or none if it has none or they were erased.
	Attachments(ctx context.Context, id notifier.ID) ([]notifier.Attachment, error)
}

// StoredDeliveries is an optional ledger interface for the fields that the API omits.
type StoredDeliveries interface {
	// StoredDelivery returns a tenant's delivery with Address, EffectKey, Terms.Secret and
	// Content set. Content is nil if it has been removed.
	StoredDelivery(ctx context.Context, tenant string, id notifier.DeliveryID) (*notifier.Delivery, error)
}

// TenantLister is a ledger that can enumerate its tenants.
type TenantLister interface {
	ListTenants(ctx context.Context) ([]string, error)
}

// ListTenants returns the tenants that have notifications, or nil if the ledger cannot list them.
func (l *Ledger) ListTenants(ctx context.Context) ([]string, error) {
	if l.tenantLister != nil {
		return l.tenantLister.ListTenants(ctx)
	}
	return nil, nil
}

// Unparker is a ledger that supports notifier.Return.Park.
type Unparker interface {
	// Unpark makes up to limit parked deliveries of a lane due, and returns their number.
	Unpark(ctx context.Context, lane notifier.Lane, limit int) (int, error)
}

// Unpark calls the ledger's [Unparker]. It returns 0 if the ledger does not implement that interface.
func (l *Ledger) Unpark(ctx context.Context, lane notifier.Lane, limit int) (int, error) {
	if l.unparker != nil {
		return Query(ctx, func(ctx context.Context) (int, error) { return l.unparker.Unpark(ctx, lane, limit) })
	}
	return 0, nil
}

// failoverGate is a ledger that may be shared with nodes of an earlier release.
type failoverGate interface {
	AllowsFailover(ctx context.Context) (bool, error)
}

// AllowsFailover reports whether every node that uses the ledger can tell which account made an
// attempt. An earlier release would query the wrong provider, and ignore the backup's receipts.
func (l *Ledger) AllowsFailover(ctx context.Context) (bool, error) {
	if l.failoverGate != nil {
		return Query(ctx, l.failoverGate.AllowsFailover)
	}
	return true, nil
}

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
	if l.attemptReader != nil {
		return l.attemptReader.ReturnedUnsent(ctx, owner, h)
	}
	return false, nil
}
