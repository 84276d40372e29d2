package store

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/route"
)

// Upgrader is a ledger that can stop nodes of earlier releases from sending. Such nodes would
// ignore newer policy settings, such as quiet hours.
type Upgrader interface {
	// UpgradeFinished reports whether nodes of earlier releases can no longer send.
	UpgradeFinished(ctx context.Context) (bool, error)
}

// BatchReader reads many notifications at once, which saves a remote ledger's round trips.
type BatchReader interface {
	// Notifications returns the tenant's notifications by ID, omitting any not found. The IDs must be distinct.
	Notifications(ctx context.Context, tenant string, ids []notifier.ID) (map[notifier.ID]*notifier.Notification, error)
}

// Admitter keeps an old update about an entity from being sent after a newer one.
type Admitter interface {
	// Admit decides whether a leased delivery may be attempted. It returns ReasonNone if so,
	// ReasonStale if another notification has superseded it, and ReasonEntityBusy while an
	// earlier version is in flight on the same channel. It is idempotent and does not change
	// the delivery.
	Admit(ctx context.Context, d *notifier.Delivery) (notifier.Reason, error)
}

// Router moves notifications with "route: first" on to their next fallback channel.
type Router interface {
	// AdvanceRoute moves a notification on to its next channel if its route requires that, and
	// ends the deliveries that have become unnecessary. It is idempotent and may be called at
	// any time.
	AdvanceRoute(ctx context.Context, id notifier.ID, o route.Options) (route.Result, error)
	// DueRoutes returns up to limit notifications that are due for a check of whether to fall
	// back to their next channel, most overdue first.
	DueRoutes(ctx context.Context, limit int) ([]notifier.ID, error)
}

// RequireUpgrade returns an API error unless the ledger can store notifications for which
// Intent.NeedsUpgrade is true.
func (l *Ledger) RequireUpgrade(ctx context.Context) error {
	const features = "attachments, cc, bcc, email headers, fan-outs, push options, entity versions, route: first, quiet_hours, ignore_complaints and unknown: resend_keyed"
	if l.upgrader == nil || l.Admitter == nil || l.Router == nil {
		return &notifier.Error{Code: notifier.CodeUnsupportedField, Message: "this ledger does not support " + features}
	}
	finished, err := Read(ctx, l.upgrader.UpgradeFinished)
	if err != nil || finished {
		return err
	}
	return &notifier.Error{Code: notifier.CodeLedgerUnavailable,
		Message: features + ` require a finished upgrade: upgrade all nodes, run "notifier migrate -finish", then retry`}
}
