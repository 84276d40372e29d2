package dashboard

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/tally"
)

// lastDayExpiries counts the unintended expiries of the types that the caller may access.
type lastDayExpiries struct {
	since  time.Time
	byType map[string]int64
}

func (d *Dashboard) loadLastDayExpiries(v *request) (*lastDayExpiries, error) {
	since, step := chartRange(lastDay, v.now)
	byType, err := d.lastDay.getUntil(v.Context(), nil, passiveReader, v.who.Tenant, func(ctx context.Context) (map[string]int64, error) {
		return d.countExpiries(ctx, v.who.Tenant, since, step)
	})
	if err != nil {
		return nil, err
	}
	byType = maps.Clone(byType)
	maps.DeleteFunc(byType, func(typ string, _ int64) bool { return v.who.RequireType(typ) != nil })
	return &lastDayExpiries{since: since, byType: byType}, nil
}

// countExpiries counts a tenant's expiries by type. It reads the counts of package failing, because only those
// exclude the deliveries that a pause, a cap or quiet hours withheld.
func (d *Dashboard) countExpiries(ctx context.Context, tenant string, since time.Time, step time.Duration) (map[string]int64, error) {
	outcomes, err := d.cfg.Engine.Tallies(ctx, tally.Outcomes(tenant), since, step)
	if err != nil {
		return nil, err
	}
	byType := map[string]int64{}
	for _, t := range outcomes {
		if t.Reason == notifier.ReasonTooLate {
			byType[t.Type] += t.Count
		}
	}
	return byType, nil
}

// expiryAlerts reports the claim_first deliveries that expired in the last day, which "Needs attention" omits. A redrive
// does not lower their counts, so the alerts are only routine. f is nil if the counts could not be read.
func (d *Dashboard) expiryAlerts(f *lastDayExpiries) (all []alert) {
	if f == nil {
		return nil
	}
	for _, typ := range slices.Sorted(maps.Keys(f.byType)) {
		expired := f.byType[typ]
		if expired == 0 || d.hasOrder(typ, notifier.OrderSendFirst) {
			continue
		}
		text := formatDeliveryCount(expired, typ) + " expired unsent in the last 24 hours"
		a := newAlert(routine, text, "View deliveries", figurePath("state", string(notifier.StateExpired), typ, f.since))
		a.isExpiry = true
		a.victim = typ
		all = append(all, a)
	}
	return all
}

// hasOrder is false for a removed type, which may have had either order.
func (d *Dashboard) hasOrder(typ string, order notifier.Order) bool {
	p := d.policy(typ)
	return p != nil && p.Order == order
}
