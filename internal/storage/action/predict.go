package action

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// PredictRedrive returns the error that r would get once delivery i of n is resolved as not sent. A dry run stores no
// resolution, so the ledger would reject r. The prediction uses only the timeline, so it overlooks obstacles such as
// erased content.
func PredictRedrive(n *notifier.Notification, i int, r *notifier.Redrive, now time.Time) error {
	d := &n.Deliveries[i]
	resolved := ledger.ActionTarget{Order: n.Order, State: d.State, Reason: d.Reason, Resolution: notifier.OutcomeNotSent.String(), ExpiresAt: n.ExpiresAt}
	if _, err := resolved.Redrive(r, now); err != nil {
		return err
	}
	return reach.CheckRedrive(n.Order, n.Deliveries, i, r.Bulk)
}
