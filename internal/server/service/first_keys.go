package service

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// firstKeysTimeout limits how long checkFirstKeys may delay a start or reload.
const firstKeysTimeout = 3 * time.Second

var errLeavesOptOuts = errors.New("api_keys: no key belongs to the tenant default, whose suppressions do not apply to other tenants, " +
	"so recipients who opted out would get messages again; set \"tenant: default\" in your application's key or, " +
	"if its new tenant must start without those suppressions, add any key for the tenant default")

// checkFirstKeys rejects API keys that would move all senders out of the tenant default, and away from its suppressions.
// It accepts the keys once any of their tenants has sent, so it never stops a server that already works this way. It also
// accepts them if the ledger is slow or unavailable.
func (s *Service) checkFirstKeys(ctx context.Context, keys []calls.Key) error {
	var tenants []string
	for i := range keys {
		tenants = append(tenants, keys[i].Tenant)
	}
	if len(tenants) == 0 || slices.Contains(tenants, calls.DefaultTenant) {
		return nil
	}
	slices.Sort(tenants)
	ctx, cancel := context.WithTimeout(ctx, firstKeysTimeout)
	defer cancel()
	switch leaves, err := s.leavesOptOuts(ctx, slices.Compact(tenants)); {
	case err != nil:
		s.log.Warn("could not check whether the API keys leave suppressions behind in the tenant default", "err", err)
	case leaves:
		return errLeavesOptOuts
	}
	return nil
}

// leavesOptOuts reports whether the tenant default has notifications and suppressions, and none of the given tenants has sent.
func (s *Service) leavesOptOuts(ctx context.Context, tenants []string) (bool, error) {
	l := s.stores.ledger
	if used, err := l.HasTenant(ctx, calls.DefaultTenant); !used || err != nil {
		return false, err
	}
	if found, err := l.Suppressions(ctx, notifier.SuppressionFilter{Tenant: calls.DefaultTenant, Limit: 1}); len(found) == 0 {
		return false, err
	}
	for _, tenant := range tenants {
		if used, err := l.HasTenant(ctx, tenant); used || err != nil {
			return false, err
		}
	}
	return true, nil
}
