package admin

import (
	"cmp"
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/clock"
)

// Count describes the deliveries that a bulk action would select.
type Count struct {
	// Deliveries is a lower bound if More is true, which means that the count ran out of time.
	Deliveries int
	More       bool
	// Latest is when the last of them ended or, if they are unfinished, was accepted.
	Latest time.Time
}

// CountSelected counts a tenant's deliveries that match f.
func (s *Service) CountSelected(ctx context.Context, tenant string, f notifier.Filter) (Count, error) {
	return s.countTargets(ctx, tenant, f, func(all []target) []target { return all })
}

func (s *Service) countTargets(ctx context.Context, tenant string, f notifier.Filter, keep func([]target) []target) (c Count, err error) {
	const pageSize, timeLimit = 10_000, 3 * time.Second
	q := notifier.Search{Tenant: tenant, Filter: f, Limit: pageSize}
	for began := time.Now(); time.Since(began) < timeLimit; {
		var targets []target
		targets, q.Before, err = s.selectPage(ctx, s.ledger.Search, q)
		for _, t := range keep(targets) {
			c.Deliveries++
			c.Latest = clock.Later(c.Latest, cmp.Or(t.endedAt, t.id.Notification.Time()))
		}
		if err != nil || q.Before.IsZero() {
			return c, err
		}
	}
	c.More = true
	return c, nil
}
