package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/addressee"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// ListTenants returns the tenants that have notifications (see HasTenant) or active suppressions.
func (l *Ledger) ListTenants(ctx context.Context) (tenants []string, err error) {
	// The recursion reads one index entry per table and tenant. DISTINCT would read every row.
	const list = `WITH RECURSIVE t(tenant) AS (SELECT '' COLLATE "C" UNION ALL SELECT (SELECT min(tenant) FROM (
				SELECT min(i.tenant) AS tenant FROM idem i WHERE i.tenant > t.tenant
				UNION ALL SELECT min(y.tenant) FROM tally y WHERE y.tenant > t.tenant AND ` + ledger.HasDeliveriesSQL + `
				UNION ALL SELECT min(s.tenant) FROM suppression s WHERE s.tenant > t.tenant AND s.ended_at IS NULL) candidates)
			FROM t WHERE t.tenant IS NOT NULL)
		SELECT tenant FROM t WHERE tenant <> ''`
	rows, _ := l.reads.Query(ctx, list) // CollectRows returns the error
	tenants, err = pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("list tenants: %w", err)
	}
	return tenants, nil
}

// HasTenant reports whether the ledger holds notifications of a tenant. The notification table has no index by tenant,
// so it reads idempotency keys, which cover recent and unfinished notifications, and tallies, which are kept as long as
// older notifications.
func (l *Ledger) HasTenant(ctx context.Context, tenant string) (found bool, err error) {
	const find = `SELECT EXISTS (SELECT 1 FROM idem WHERE tenant = $1) OR EXISTS (SELECT 1 FROM tally WHERE tenant = $1 AND ` + ledger.HasDeliveriesSQL + `)`
	if err := l.urgentReads.QueryRow(ctx, find, sanitizeText(tenant)).Scan(&found); err != nil {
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
	s := &notifier.Search{Filter: notifier.Filter{Address: address, Since: since}}
	err = l.inSearchTransaction(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}, func(tx pgx.Tx, now time.Time, directory bool) (err error) {
		found, err = addressee.FindSenders(ctx, s, found.Tenants, &searchReader{l: l, tx: tx, s: s, now: now, directory: directory, from: ledger.SourcesOf(s)})
		return err
	})
	return found, err
}
