package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// Permit authorizes claim-first provider calls. If the caller crashes after the
// commit, the sweep ends the delivery as unknown and it is never retried. Repeating
// the request while the permit is valid grants it again, so the caller must ensure
// that it calls the provider only once.
func (l *Ledger) Permit(ctx context.Context, owner ledger.Owner, permits []ledger.Permit) ([]bool, error) {
	const (
		grant = `UPDATE queue SET status = 2, permit_fence = fence, lease_until = ` + sqlNow + ` + $7 * interval '1 microsecond'
			WHERE ctid = ANY (ARRAY (SELECT x.ctid FROM ` + leaseIDsSQL + ` s CROSS JOIN LATERAL (SELECT q2.ctid FROM queue q2
				WHERE q2.lane = s.lane AND q2.nid = s.nid AND q2.ordinal = s.ordinal AND q2.fence = s.fence AND q2.owner = $6 AND q2.status = 1
				AND q2.send_order = 'claim_first' AND q2.cancel = '' AND q2.expires_at > ` + sqlNow + ` FOR UPDATE) x))
			RETURNING nid, ordinal, fence`
		granted = `SELECT x.nid, x.ordinal, x.fence FROM ` + leaseIDsSQL + ` s CROSS JOIN LATERAL (SELECT * FROM queue q2
				WHERE q2.lane = s.lane AND q2.nid = s.nid AND q2.ordinal = s.ordinal AND q2.permit_fence = s.fence AND q2.owner = $6 AND q2.status = 2
				AND q2.cancel = '' AND q2.expires_at > ` + sqlNow + ` AND q2.lease_until > ` + sqlNow + ` OFFSET 0) x`
	)
	out := make([]bool, len(permits))
	for lasts, which := range groupByDuration(permits) {
		leases := make([]ledger.LeaseID, len(which))
		for n, i := range which {
			leases[n] = permits[i].LeaseID
		}
		conn, err := l.acquireTrustedConn(ctx)
		if err != nil {
			return nil, fmt.Errorf("permit: %w", err)
		}
		got, err := l.updateLeases(ctx, leases, func(c *leaseColumns) (pgx.Rows, error) {
			return conn.Query(ctx, grant, l.clockArgument(), c.lane, c.nid, c.ch, c.fence, owner, lasts.Microseconds())
		})
		conn.Release()
		if err != nil {
			return nil, fmt.Errorf("permit: %w", err)
		}
		l.commits.Add(1)
		if slices.Contains(got, false) { // an earlier call may have granted the others
			got, err = l.updateLeases(ctx, leases, func(c *leaseColumns) (pgx.Rows, error) {
				return l.hot.Query(ctx, granted, l.clockArgument(), c.lane, c.nid, c.ch, c.fence, owner)
			})
			if err != nil {
				return nil, fmt.Errorf("permit: %w", err)
			}
		}
		for n, i := range which {
			out[i] = got[n]
		}
	}
	return out, nil
}

// groupByDuration groups the indexes of permits by duration. There is usually one group.
func groupByDuration(permits []ledger.Permit) map[time.Duration][]int {
	groups := make(map[time.Duration][]int)
	for i := range permits {
		groups[permits[i].For] = append(groups[permits[i].For], i)
	}
	return groups
}
