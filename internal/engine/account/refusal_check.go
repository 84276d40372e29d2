package account

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/notifier/notifier"
)

// DeliveryLoader returns a delivery's current state from the ledger.
type DeliveryLoader func(context.Context, notifier.DeliveryID) (*notifier.Delivery, *notifier.DeliveryState, error)

// CheckRefusals stops reporting a partial failure if another node has sent one of its deliveries through the named account.
// This node may get none of the retries, and would otherwise report the failure long after its fix. A send before this
// node's last refusal proves nothing, because only this node may be failing.
func (a *Account) CheckRefusals(ctx context.Context, name string, load DeliveryLoader, toLedgerTime func(time.Time) time.Time) {
	ids, refusedAt := a.partial.listRefused()
	for _, id := range ids {
		_, d, err := load(ctx, id)
		if err != nil || len(d.Attempts) == 0 {
			continue // an error only prolongs the report
		}
		last := d.Attempts[len(d.Attempts)-1]
		if last.Outcome == notifier.OutcomeSent.String() && last.Account == name && d.EndedAt.After(toLedgerTime(refusedAt)) {
			a.partial.markSentElsewhere(refusedAt)
			return
		}
	}
}

// listRefused returns the first deliveries of a partial failure, if there is one, and the time of its last refusal.
func (f *partialFailure) listRefused() ([]notifier.DeliveryID, time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.since.IsZero() || f.sentElsewhere || time.Since(f.refusedAt) >= partialLifetime {
		return nil, time.Time{}
	}
	return slices.Collect(maps.Values(f.first)), f.refusedAt
}

// markSentElsewhere has no effect if a refusal has followed the one at refusedAt.
func (f *partialFailure) markSentElsewhere(refusedAt time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sentElsewhere = f.refusedAt.Equal(refusedAt)
}
