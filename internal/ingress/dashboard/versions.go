package dashboard

import (
	"context"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
)

// versionRow is one version of the entity that a notification's page is about.
type versionRow struct {
	admin.Version
	Summary string
}

// loadVersions returns the versions of n's entity that the caller may read, if n is a cancellation or was replaced.
func (d *Dashboard) loadVersions(ctx context.Context, v *request, n *notifier.Notification) (rows []versionRow) {
	isStale := func(d notifier.DeliveryState) bool { return d.Reason == notifier.ReasonStale }
	if !n.Cancel && !slices.ContainsFunc(n.Deliveries, isStale) {
		return nil
	}
	versions, err := d.cfg.Inspector.Versions(ctx, n)
	if err != nil {
		d.reportError(v.Request, err)
	}
	for _, version := range versions {
		if v.who.RequireType(version.Type) != nil { // a sequence can span types
			continue
		}
		row := versionRow{Version: version, Summary: "Will not be sent: replaced by a newer version"}
		if !isWaitingUnsent(version.Notification) || version.ID == versions[0].ID {
			s := &summarizer{now: v.now, policy: d.policy(version.Type)}
			row.Summary = s.describeNotification(version.Notification)
		}
		rows = append(rows, row)
	}
	return rows
}

// isWaitingUnsent reports whether all of n's deliveries wait for their first send. One that is paused or due shows that
// reason, even if it is stale.
func isWaitingUnsent(n *notifier.Notification) bool {
	return !slices.ContainsFunc(n.Deliveries, func(d notifier.DeliveryState) bool {
		return d.State != notifier.StatePending || d.PossibleEffects > 0
	})
}
