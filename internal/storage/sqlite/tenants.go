package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/addressee"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// ListTenants returns the tenants that have notifications (see HasTenant) or active suppressions.
func (l *Ledger) ListTenants(ctx context.Context) (tenants []string, err error) {
	// The recursion reads one index entry per table and tenant. DISTINCT would read every row.
	const list = `WITH RECURSIVE t(tenant) AS (SELECT '' UNION ALL SELECT (SELECT min(tenant) FROM (
				SELECT min(i.tenant) AS tenant FROM idem i WHERE i.tenant > t.tenant
				UNION ALL SELECT min(y.tenant) FROM tally y WHERE y.tenant > t.tenant AND ` + ledger.HasDeliveriesSQL + `
				UNION ALL SELECT min(s.tenant) FROM suppression s WHERE s.tenant > t.tenant AND s.ended_at = 0) candidates)
			FROM t WHERE t.tenant IS NOT NULL)
		SELECT tenant FROM t WHERE tenant <> ''`
	err = new(yielder).queryEachRow(ctx, l.reads, list, func(scan func(...any) error) error {
		tenants = append(tenants, "")
		return scan(&tenants[len(tenants)-1])
	})
	if err != nil {
		return nil, fmt.Errorf("list tenants: %w", err)
	}
	return tenants, nil
}

// HasTenant reports whether the ledger holds notifications of a tenant. The notification table
// has no index by tenant, so it reads two tables that do: idempotency keys cover recent and
// unfinished notifications, and tallies are kept as long as the records of older ones.
func (l *Ledger) HasTenant(ctx context.Context, tenant string) (found bool, err error) {
	const find = `SELECT EXISTS (SELECT 1 FROM idem WHERE tenant = ?1) OR EXISTS (SELECT 1 FROM tally WHERE tenant = ?1 AND ` + ledger.HasDeliveriesSQL + `)`
	if err := l.urgentReads.QueryRowContext(ctx, find, tenant).Scan(&found); err != nil {
		return false, fmt.Errorf("look for notifications of tenant %q: %w", tenant, err)
	}
	return found, nil
}

// TenantsSendingTo returns the tenants that may have a notification to an address since the given time, and the recent
// notifications to it, whose tenants it does not list.
func (l *Ledger) TenantsSendingTo(ctx context.Context, address string, since time.Time) (found addressee.Senders, err error) {
	found.Tenants, err = l.ListTenants(ctx)
	if err != nil || len(found.Tenants) < 2 {
		return found, err
	}
	tx, err := l.reads.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, tx.Rollback()) }()
	s := &notifier.Search{Filter: notifier.Filter{Address: address, Since: since}}
	return addressee.FindSenders(ctx, s, found.Tenants, &searchReader{tx: tx, s: s, from: ledger.SourcesOf(s), rows: map[notifier.ID]int64{}})
}
