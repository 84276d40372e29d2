package postgres

import (
	"context"
	"fmt"
)

// HasTenant reports whether the ledger holds notifications of a tenant. The notification table has no index by tenant,
// so it reads idempotency keys, which cover recent and unfinished notifications, and tallies, which are kept as long as
// older notifications.
func (l *Ledger) HasTenant(ctx context.Context, tenant string) (found bool, err error) {
	const find = `SELECT EXISTS (SELECT 1 FROM idem WHERE tenant = $1) OR EXISTS (SELECT 1 FROM tally WHERE tenant = $1)`
	if err := l.reads.QueryRow(ctx, find, sanitizeText(tenant)).Scan(&found); err != nil {
		return false, fmt.Errorf("look for notifications of tenant %q: %w", tenant, err)
	}
	return found, nil
}
