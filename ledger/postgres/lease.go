package postgres

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
)

// leaseSQL leases from q and later in one statement (T1, T1b).
//
// ctid = ANY (ARRAY (…)) evaluates the locking subquery once, regardless of the planner's estimates. A
// join could run it once per row and lock far more rows than the limit. Rows of later that are due
// before the head of q go first, and the others once q is empty. The last column orders by later_due
// because, for an EXISTS, the planner may pick later_expires and read every waiting row.
const leaseSQL = `WITH t AS MATERIALIZED (SELECT ` + sqlNow + ` AS now),
	head AS MATERIALIZED (SELECT due, nid FROM q WHERE lane = $2 AND status = 0 AND nid >= $3 AND expires_at > (SELECT now FROM t)
		ORDER BY lane, nid, ch LIMIT 1),
	l AS (DELETE FROM later WHERE ctid = ANY (ARRAY (SELECT ctid FROM later
			WHERE lane = $2 AND due <= (SELECT now FROM t) AND due < coalesce((SELECT due FROM head), 'infinity') AND expires_at > (SELECT now FROM t)
			ORDER BY lane, due LIMIT $4 FOR UPDATE SKIP LOCKED))
		RETURNING *),
	h AS (INSERT INTO q (lane, nid, ch, ord, status, capped, fence, owner, ended, leased_at, lease_until, due, expires_at, lease_ms, terms,
			tries, maybe, fails, cancel)
		SELECT lane, nid, ch, ord, 1, capped, fence + 1, $5, ` + levelTag + `, now, now + lease_ms * interval '1 millisecond', due, expires_at, lease_ms, terms, tries, maybe, fails, cancel
		FROM l, t
		RETURNING nid, ch, ord, fence, expires_at, due, terms, tries, maybe, fails),
	u AS (UPDATE q SET status = 1, fence = fence + 1, permit_fence = NULL, owner = $5, ended = ` + levelTag + `,
			leased_at = (SELECT now FROM t), lease_until = (SELECT now FROM t) + lease_ms * interval '1 millisecond'
		WHERE ctid = ANY (ARRAY (SELECT ctid FROM q
			WHERE lane = $2 AND status = 0 AND nid >= $3 AND expires_at > (SELECT now FROM t)
			ORDER BY lane, nid, ch LIMIT $4 - (SELECT count(*) FROM l) FOR UPDATE SKIP LOCKED))
		RETURNING nid, ch, ord, fence, expires_at, due, terms, tries, maybe, fails)
	SELECT x.nid, x.ch, x.ord, x.fence, x.expires_at, x.due, x.terms, x.tries, x.maybe, x.fails, t.now, (SELECT nid FROM head),
		(SELECT due FROM later WHERE lane = $2 AND due <= (SELECT now FROM t) AND expires_at > (SELECT now FROM t) ORDER BY lane, due LIMIT 1) IS NOT NULL
	FROM (SELECT * FROM h UNION ALL SELECT * FROM u) x CROSS JOIN t`

// Lease leases up to limit due deliveries of a lane, each for its Terms.Lease, and increments their fences (T1). It
// alternates between tenants and fan-outs, taking the earliest deliveries of each. It leaves expired deliveries to
// Expire.
func (l *Ledger) Lease(ctx context.Context, lane notifier.Lane, limit int, owner notifier.Owner) ([]notifier.Leased, error) {
	if limit <= 0 {
		return nil, nil
	}
	leased, err := l.leaseFairly(ctx, lane, limit, owner)
	if len(leased) > 0 {
		return leased, nil // a persistent error recurs in the next call
	}
	return nil, err
}

// leaseFrom leases from the stored lane with the given ID, which is lane or one of its sub-lanes.
func (l *Ledger) leaseFrom(ctx context.Context, lane notifier.Lane, id int16, limit int, owner notifier.Owner) ([]notifier.Leased, error) {
	from, move, back := l.watermarks.leaseStart(id)
	if move {
		if err := l.updateWatermark(ctx, id, from); err != nil {
			return nil, fmt.Errorf("update the scan position of account queue %v: %w", lane, err)
		}
	}
	if began := time.Now(); back {
		defer func() { l.watermarks.recordLookback(id, time.Since(began)) }()
	}
	var out []notifier.Leased
	for len(out) < limit {
		got, more, err := l.leaseOnce(ctx, lane, id, from, limit-len(out), owner)
		if err != nil {
			// Deliveries leased in earlier iterations are requeued by the sweep when their leases expire.
			return nil, fmt.Errorf("lease: %w", err)
		}
		if out = append(out, got...); len(got) == 0 || !more {
			break
		}
	}
	return out, nil
}

// leaseOnce runs leaseSQL once. more reports whether the later table had due rows.
func (l *Ledger) leaseOnce(ctx context.Context, lane notifier.Lane, id int16, from notifier.ID, limit int, owner notifier.Owner) (
	out []notifier.Leased, more bool, err error) {
	conn, err := l.acquireTrustedConn(ctx)
	if err != nil {
		return nil, false, err
	}
	defer conn.Release()
	rows, err := conn.Query(ctx, leaseSQL, l.clockArgument(), id, [16]byte(from), limit, owner)
	if err != nil {
		return nil, false, err
	}
	var (
		all     []leasedRow
		ids     []notifier.DeliveryID
		r       leasedRow
		nid     [16]byte
		expires pgtype.Timestamptz
		now     time.Time
		head    *[16]byte
	)
	r.Lane = lane
	_, err = pgx.ForEachRow(rows, []any{&nid, &r.ID.Ordinal, &r.Order, &r.Fence, &expires, &r.at, &r.terms, &r.Tries, &r.Maybe, &r.Fails, &now,
		&head, &more}, func() error {
		r.ID.Notification, r.ExpiresAt, r.LeasedAt = nid, timeOrZero(expires), now.UTC()
		all, ids = append(all, r), append(ids, r.ID)
		return nil
	})
	conn.Release()
	if err != nil || len(all) == 0 {
		return nil, more, err
	}
	l.commits.Add(1)
	if head != nil {
		l.watermarks.advanceTo(id, *head) // no pending row precedes the head
	}
	slices.SortFunc(all, func(a, b leasedRow) int {
		return cmp.Or(a.at.Compare(b.at), slices.Compare(a.ID.Notification[:], b.ID.Notification[:]), cmp.Compare(a.ID.Ordinal, b.ID.Ordinal))
	})
	facts, err := retryRead(func() (map[notifier.DeliveryID]fact, error) { return l.readDeliveries(ctx, l.hot, ids) })
	if err != nil {
		return nil, false, err
	}
	for i := range all {
		d := all[i].withDelivery(facts[all[i].ID])
		if d.Terms, err = l.lookups.termsFor(ctx, l.hot, all[i].terms, facts[d.ID].caps); err != nil {
			return nil, false, err
		}
		l.lanes.put(d.ID, id)
		out = append(out, d)
	}
	if err := l.markSuppressed(ctx, out); err != nil {
		return nil, false, err
	}
	return out, more, l.markCancelled(ctx, out)
}

// retryRead tries a read up to three times. It is for reads that follow a committed lease. If such a read failed, the
// deliveries would stall until their leases expired, and send_first would count an attempt.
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
	notifier.Leased
	at    time.Time
	terms int32
}

// withDelivery combines the queue row with the delivery's immutable fields.
func (r *leasedRow) withDelivery(f fact) notifier.Leased {
	d := r.Leased
	d.Tenant, d.Key, d.Type, d.Recipient, d.Address, d.Content = f.Tenant, f.Key, f.Type, f.Recipient, f.Address, f.Content
	d.CollapseID, d.EffectKey, d.RedriveOf, d.SendAt, d.AcceptedAt = f.CollapseID, f.EffectKey, f.RedriveOf, f.SendAt, f.AcceptedAt
	return d
}

// Renew extends leases to Terms.Lease from now. This includes expired leases that have
// not been swept, because the fence proves that no other owner has intervened. Permits
// cannot be renewed.
func (l *Ledger) Renew(ctx context.Context, owner notifier.Owner, holds []notifier.Hold) ([]bool, error) {
	const renew = `UPDATE q SET lease_until = ` + sqlNow + ` + lease_ms * interval '1 millisecond'
		WHERE ctid = ANY (ARRAY (SELECT x.ctid FROM ` + holdsSQL + ` s CROSS JOIN LATERAL (SELECT q2.ctid FROM q q2
			WHERE q2.lane = s.lane AND q2.nid = s.nid AND q2.ch = s.ch AND q2.fence = s.fence AND q2.owner = $6 AND q2.status = 1 FOR UPDATE) x))
		RETURNING nid, ch, fence`
	if len(holds) == 0 {
		return nil, nil
	}
	got, err := l.updateHolds(ctx, holds, func(c *holdColumns) (pgx.Rows, error) {
		return l.hot.Query(ctx, renew, l.clockArgument(), c.lane, c.nid, c.ch, c.fence, owner)
	})
	if err != nil {
		return nil, fmt.Errorf("renew: %w", err)
	}
	l.commits.Add(1)
	return got, nil
}

// updateHolds runs a conditional statement over holds, sorted by the queue's primary key. The statement
// returns the holds that met its condition. The result is in the order of holds.
func (l *Ledger) updateHolds(ctx context.Context, holds []notifier.Hold, run func(*holdColumns) (pgx.Rows, error)) ([]bool, error) {
	ids := make([]notifier.DeliveryID, len(holds))
	for i, h := range holds {
		ids[i] = h.ID
	}
	lanes, err := l.findLanes(ctx, l.hot, ids)
	if err != nil {
		return nil, err
	}
	var c holdColumns
	held := make(map[notifier.Hold]bool, len(holds))
	for _, i := range indexesInKeyOrder(lanes, ids) {
		if _, said := held[holds[i]]; lanes[i] >= 0 && !said {
			held[holds[i]] = false
			c.add(lanes[i], holds[i])
		}
	}
	rows, err := run(&c)
	if err != nil {
		return nil, err
	}
	var nid [16]byte
	var h notifier.Hold
	_, err = pgx.ForEachRow(rows, []any{&nid, &h.ID.Ordinal, &h.Fence}, func() error {
		h.ID.Notification = nid
		held[h] = true
		return nil
	})
	if err != nil {
		return nil, err
	}
	out := make([]bool, len(holds))
	for i, h := range holds {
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
