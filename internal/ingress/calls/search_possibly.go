package calls

import (
	"context"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// refillTime is how long a search by Possibility keeps reading candidates to fill its page.
const refillTime = time.Second

// searchByPossibility is like searchPage, but applies s.Possibly. That takes full timelines, so the Backend only
// supplies candidates.
func (svc *Service) searchByPossibility(ctx context.Context, who *Caller, s notifier.Search) ([]*notifier.Notification, notifier.ID, error) {
	limit := s.Limit
	s.Limit = max(limit, DefaultLimit)
	var found []*notifier.Notification
	for began := time.Now(); ; {
		// A timeline's addresses are redacted, so only the ledger can report which deliveries match an address.
		collected := map[notifier.ID][]notifier.DeliveryID{}
		s.Collect = func(n *notifier.Notification, d *notifier.DeliveryState) {
			collected[n.ID] = append(collected[n.ID], d.ID)
		}
		candidates, next, err := svc.searchPage(ctx, who, s)
		if err != nil {
			return nil, notifier.ID{}, err
		}
		for _, n := range candidates {
			if hasMatchingDelivery(&s, n, collected[n.ID]) {
				found = append(found, n)
			}
		}
		if len(found) > limit {
			return found[:limit], found[limit-1].ID, nil
		}
		if len(found) == limit || next.IsZero() || time.Since(began) >= refillTime {
			return found, next, nil
		}
		s.Before = next
	}
}

// hasMatchingDelivery reports whether one delivery of n matches all of s. If the ledger has collected any deliveries of
// n, it must be one of them.
func hasMatchingDelivery(s *notifier.Search, n *notifier.Notification, collected []notifier.DeliveryID) bool {
	for i := range n.Deliveries {
		eligible := len(collected) == 0 || slices.Contains(collected, n.Deliveries[i].ID)
		if eligible && reach.Matches(s, n.Deliveries, i) {
			return true
		}
	}
	return false
}
