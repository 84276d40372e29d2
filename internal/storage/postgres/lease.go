package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/flow"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// leaseSQL leases from queue and later in one statement, for each of the given lanes, from its position and up to its
// limit in $6. Rows of later that are due before the head of queue go first, and the others once queue is empty.
//
// Besides the leases, it returns one row with fence 0 per lane. That row has the ID of the lane's first pending row in
// queue, and the due time and ID of its first due row in later. An ID is zero if there is no such row.
//
// ctid = ANY (ARRAY (…)) evaluates the locking subquery once, regardless of the planner's estimates. A
// join could run it once per row and lock far more rows than the limit. IS TRUE keeps the planner from using later_expires,
// which it prefers for an emptied table, and which reads every waiting row.
const leaseSQL = `WITH t AS MATERIALIZED (SELECT ` + sqlNow + ` AS now),
	s AS MATERIALIZED (SELECT a.lane, a.queued AS low, a.n, head.nid AS head, first.due AS first_due, first.nid AS first, ARRAY (SELECT ctid FROM later
			WHERE lane = a.lane AND (due, uuid_send(nid)) >= (first.due, uuid_send(first.nid)) AND due <= (SELECT now FROM t)
				AND due < coalesce(head.due, 'infinity') AND (expires_at > (SELECT now FROM t)) IS TRUE
			ORDER BY lane, due, uuid_send(nid) LIMIT a.n FOR UPDATE SKIP LOCKED) AS waiting
		FROM (SELECT ` + positionsSQL + `, unnest($6::int[]) AS n) a
		LEFT JOIN LATERAL (SELECT due, nid FROM queue WHERE lane = a.lane AND status = 0 AND nid >= a.queued AND expires_at > (SELECT now FROM t)
			ORDER BY lane, nid, ordinal LIMIT 1) head ON true
		LEFT JOIN LATERAL (SELECT due, nid FROM later WHERE lane = a.lane AND (due, uuid_send(nid)) >= (a.due, uuid_send(a.waiting))
			AND due <= (SELECT now FROM t) AND (expires_at > (SELECT now FROM t)) IS TRUE ORDER BY lane, due, uuid_send(nid) LIMIT 1) first ON true),
	l AS (DELETE FROM later WHERE ctid = ANY (ARRAY (SELECT unnest(waiting) FROM s)) RETURNING *),
	h AS (INSERT INTO queue (lane, nid, ordinal, send_order, status, capped, fence, owner, ended, leased_at, lease_until, due, expires_at, lease_ms, terms,
			tries, maybe, fails, cancel)
		SELECT lane, nid, ordinal, send_order, 1, capped, fence + 1, $7, '', now, now + lease_ms * interval '1 millisecond', due, expires_at, lease_ms, terms, tries, maybe, fails, cancel
		FROM l, t
		RETURNING lane, nid, ordinal, send_order, fence, expires_at, due, terms, tries, maybe, fails, ` + zeroIDSQL + `),
	u AS (UPDATE queue SET status = 1, fence = fence + 1, permit_fence = NULL, owner = $7, ended = '',
			leased_at = (SELECT now FROM t), lease_until = (SELECT now FROM t) + lease_ms * interval '1 millisecond'
		WHERE ctid = ANY (ARRAY (SELECT x.ctid FROM s CROSS JOIN LATERAL (SELECT ctid FROM queue
			WHERE lane = s.lane AND status = 0 AND nid >= s.low AND expires_at > (SELECT now FROM t)
			ORDER BY lane, nid, ordinal LIMIT s.n - cardinality(s.waiting) FOR UPDATE SKIP LOCKED) x))
		RETURNING lane, nid, ordinal, send_order, fence, expires_at, due, terms, tries, maybe, fails, ` + zeroIDSQL + `)
	SELECT *, (SELECT now FROM t) FROM (SELECT * FROM h UNION ALL SELECT * FROM u
		UNION ALL SELECT lane, coalesce(head, ` + zeroIDSQL + `), 0, '', 0, t.now, coalesce(first_due, t.now), 0, 0, 0, 0, coalesce(first, ` + zeroIDSQL + `)
		FROM s, t) x`

// Lease leases up to limit due deliveries of a lane, each for its Terms.Lease, and increments their fences. It
// alternates between tenants and fan-outs, taking the earliest deliveries of each. It leaves expired deliveries to
// Expire.
func (l *Ledger) Lease(ctx context.Context, lane notifier.Lane, limit int, owner ledger.Owner) ([]ledger.Leased, error) {
	if limit <= 0 {
		return nil, nil
	}
	var out []ledger.Leased
	rows, err := l.leaseFairly(ctx, lane, limit, owner)
	if len(rows) > 0 { // a persistent error of leaseFairly recurs in the next call
		if out, err = l.readLeased(ctx, lane, rows); err != nil {
			l.returnUnread(ctx, owner, rows)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("lease: %w", err)
	}
	return out, nil
}

// leaseRound runs leaseSQL once for all shares of a round, and sets their More fields.
func (l *Ledger) leaseRound(ctx context.Context, lane notifier.Lane, round []flow.Share, owner ledger.Owner) (all []leasedRow, err error) {
	conn, err := l.acquireTrustedConn(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Release()
	var starts positionColumns
	limits := make([]int32, len(round))
	for i, s := range round {
		from, back := l.watermarks.leaseStart(lane, int16(s.ID), l.currentFloors())
		if back {
			defer l.watermarks.recordLookback(int16(s.ID), time.Now())
		}
		starts.add(int16(s.ID), from)
		limits[i] = int32(min(s.Limit, math.MaxInt32))
	}
	lanes := starts.lane
	var (
		r       leasedRow
		expires pgtype.Timestamptz
		now     time.Time
		waiting notifier.ID
	)
	counts, heads := make([]int, len(round)), make([]position, len(round))
	rows, _ := conn.Query(ctx, leaseSQL, starts.args(l.clockArgument(), limits, owner)...) // ForEachRow returns the error
	_, err = pgx.ForEachRow(rows, []any{&r.lane, (*[16]byte)(&r.ID.Notification), &r.ID.Ordinal, &r.Order, &r.Fence, &expires, &r.at, &r.terms,
		&r.Tries, &r.Maybe, &r.Fails, (*[16]byte)(&waiting), &now}, func() error {
		if i := slices.Index(lanes, r.lane); r.Fence == 0 {
			heads[i] = position{queued: r.ID.Notification, waiting: waitingKey{due: r.at, id: waiting}}
			round[i].More = !waiting.IsZero()
		} else {
			r.ExpiresAt, r.LeasedAt = timeOrZero(expires), now.UTC()
			all, counts[i] = append(all, r), counts[i]+1
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for i, s := range round {
		round[i].More = counts[i] == s.Limit || counts[i] > 0 && s.More
		l.watermarks.recordLease(lanes[i], heads[i], now)
	}
	if len(all) > 0 {
		l.commits.Add(1)
	}
	slices.SortFunc(all, func(a, b leasedRow) int {
		return cmp.Or(a.at.Compare(b.at), slices.Compare(a.ID.Notification[:], b.ID.Notification[:]), cmp.Compare(a.ID.Ordinal, b.ID.Ordinal))
	})
	return all, nil
}

// readLeased completes leased queue rows with their deliveries, suppressions and cancellations.
func (l *Ledger) readLeased(ctx context.Context, lane notifier.Lane, rows []leasedRow) ([]ledger.Leased, error) {
	ids := make([]notifier.DeliveryID, len(rows))
	for i := range rows {
		ids[i] = rows[i].ID
	}
	facts, err := retryRead(func() (map[notifier.DeliveryID]fact, error) { return l.readDeliveriesWithContent(ctx, l.hot, ids) })
	if err != nil {
		return nil, err
	}
	out := make([]ledger.Leased, len(rows))
	for i := range rows {
		d, f := &out[i], facts[ids[i]]
		*d = rows[i].withDelivery(f)
		d.Lane = lane
		if d.Terms, err = l.lookups.termsFor(ctx, l.hot, rows[i].terms, ""); err != nil {
			return nil, fmt.Errorf("read delivery %v: %w", d.ID, err)
		}
		d.Terms.Caps, err = ledger.DecodeCaps(f.caps)
		d.Unreadable = errors.Join(f.unreadable, err, corrupt.CheckTerms(&d.Terms))
		l.lanes.put(d.ID, rows[i].lane)
	}
	if err := l.markSuppressed(ctx, out); err != nil {
		return nil, err
	}
	return out, l.markCancelled(ctx, out)
}

// retryRead tries a read up to three times. It is for reads that follow a committed lease. If such a read failed, the
// deliveries would stall for the length of their leases.
func retryRead[T any](read func() (T, error)) (out T, err error) {
	for range 3 {
		if out, err = read(); err == nil {
			break
		}
	}
	return out, err
}

// leasedRow is a row returned by leaseSQL.
type leasedRow struct {
	ledger.Leased
	lane  int16
	at    time.Time
	terms int32
}

// withDelivery combines the queue row with the delivery's immutable fields.
func (r *leasedRow) withDelivery(f fact) ledger.Leased {
	d := r.Leased
	d.Tenant, d.Key, d.Type, d.Recipient, d.Address, d.Content = f.Tenant, f.Key, f.Type, f.Recipient, f.Address, f.Content
	d.CollapseID, d.EffectKey, d.RedriveOf, d.SendAt, d.AcceptedAt = f.CollapseID, f.EffectKey, f.RedriveOf, f.SendAt, f.AcceptedAt
	return d
}

// Renew extends leases to Terms.Lease from now. This includes expired leases that have
// not been swept, because the fence proves that no other owner has intervened. Permits
// cannot be renewed.
func (l *Ledger) Renew(ctx context.Context, owner ledger.Owner, leases []ledger.LeaseID) ([]bool, error) {
	const renew = `UPDATE queue SET lease_until = ` + sqlNow + ` + lease_ms * interval '1 millisecond'
		WHERE ctid = ANY (ARRAY (SELECT x.ctid FROM ` + leaseIDsSQL + ` s CROSS JOIN LATERAL (SELECT q2.ctid FROM queue q2
			WHERE q2.lane = s.lane AND q2.nid = s.nid AND q2.ordinal = s.ordinal AND q2.fence = s.fence AND q2.owner = $6 AND q2.status = 1 FOR UPDATE) x))
		RETURNING nid, ordinal, fence`
	if len(leases) == 0 {
		return nil, nil
	}
	got, err := l.updateLeases(ctx, leases, func(c *leaseColumns) (pgx.Rows, error) {
		return l.hot.Query(ctx, renew, l.clockArgument(), c.lane, c.nid, c.ch, c.fence, owner)
	})
	if err != nil {
		return nil, fmt.Errorf("renew: %w", err)
	}
	l.commits.Add(1)
	return got, nil
}

// updateLeases runs a conditional statement over leases, sorted by the queue's primary key. The statement
// returns the leases that met its condition. The result is in the order of leases.
func (l *Ledger) updateLeases(ctx context.Context, leases []ledger.LeaseID, run func(*leaseColumns) (pgx.Rows, error)) ([]bool, error) {
	ids := make([]notifier.DeliveryID, len(leases))
	for i, h := range leases {
		ids[i] = h.ID
	}
	lanes, err := l.findLanes(ctx, l.hot, ids)
	if err != nil {
		return nil, err
	}
	var c leaseColumns
	held := make(map[ledger.LeaseID]bool, len(leases))
	for _, i := range indexesInKeyOrder(lanes, ids) {
		if _, seen := held[leases[i]]; lanes[i] >= 0 && !seen {
			held[leases[i]] = false
			c.add(lanes[i], leases[i])
		}
	}
	rows, err := run(&c)
	if err != nil {
		return nil, err
	}
	var h ledger.LeaseID
	_, err = pgx.ForEachRow(rows, []any{(*[16]byte)(&h.ID.Notification), &h.ID.Ordinal, &h.Fence}, func() error {
		held[h] = true
		return nil
	})
	if err != nil {
		return nil, err
	}
	out := make([]bool, len(leases))
	for i, h := range leases {
		out[i] = held[h]
	}
	return out, nil
}

// indexesInKeyOrder returns the indexes of ids, sorted by the queue's primary key.
func indexesInKeyOrder(lanes []int16, ids []notifier.DeliveryID) []int {
	order := make([]int, len(ids))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(lanes[a], lanes[b]), slices.Compare(ids[a].Notification[:], ids[b].Notification[:]),
			cmp.Compare(ids[a].Ordinal, ids[b].Ordinal))
	})
	return order
}
