package store

import "context"

// TenantLister is a ledger that can enumerate its tenants.
type TenantLister interface {
	ListTenants(ctx context.Context) ([]string, error)
}

// ListTenants returns the tenants that have notifications, or nil if the ledger cannot list them.
func (l *Ledger) ListTenants(ctx context.Context) ([]string, error) {
	if lister, ok := l.Ledger.(TenantLister); ok {
		return lister.ListTenants(ctx)
	}
	return nil, nil
}
