package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// routesToAdvanceSQL finds the accounts that routes are queued for with one index lookup each.
const routesToAdvanceSQL = `WITH RECURSIVE account (name) AS ((SELECT queued_for FROM route WHERE queued_for IS NOT NULL ORDER BY 1 LIMIT 1)
		UNION ALL SELECT (SELECT queued_for FROM route WHERE queued_for > name ORDER BY 1 LIMIT 1) FROM account WHERE name IS NOT NULL)
	SELECT r.nid FROM unnest(ARRAY['high', 'normal', 'bulk']) AS p(name) CROSS JOIN LATERAL (SELECT nid FROM route
		WHERE priority = p.name AND due AT TIME ZONE 'UTC' <= ` + sqlNow + ` AT TIME ZONE 'UTC' ORDER BY due AT TIME ZONE 'UTC' LIMIT $2) r
	UNION ALL SELECT r.nid FROM account CROSS JOIN LATERAL (SELECT nid, due FROM route WHERE queued_for = name LIMIT $2) r
		WHERE name <> ALL ($3::text[]) AND r.due > ` + sqlNow + `
	LIMIT $2`

// RoutesToAdvance returns up to limit routes that are due, and then those that are queued for an account that is not in
// working, unless that is nil.
func (l *Ledger) RoutesToAdvance(ctx context.Context, working []string, limit int) (ids []notifier.ID, err error) {
	rows, _ := l.hot.Query(ctx, routesToAdvanceSQL, l.clockArgument(), max(limit, 0), working) // ForEachRow returns the error
	var nid [16]byte
	_, err = pgx.ForEachRow(rows, []any{&nid}, func() error { ids = append(ids, nid); return nil })
	if err != nil {
		return nil, fmt.Errorf("find due routes: %w", err)
	}
	return ids, nil
}

// AdvanceRoutes applies the routing rules to several notifications, which share their statements. After an error, the
// result describes the changes that were committed before it.
func (l *Ledger) AdvanceRoutes(ctx context.Context, ids []notifier.ID, o route.Options) (result route.Result, err error) {
	nids := toNIDs(ids)
	// Adding a delivery needs the notification's lock, so such routes are left to a second transaction that takes it.
	for ; err == nil && len(nids) > 0; o.Reopen = true {
		var all loaded
		var unlocked [][16]byte
		err = l.inTransactionWithRetry(ctx, func(tx pgx.Tx, now time.Time) (err error) {
			unlocked = nil
			if all, err = l.loadRoutes(ctx, tx, nids, o.Reopen); err != nil {
				return err
			}
			find := l.suppressionFinder(ctx, tx, all)
			for id, n := range all.byID {
				if err := n.Advance(now, o, find); err != nil {
					return err
				}
				if len(n.Plan.Create) > 0 && !o.Reopen {
					unlocked = append(unlocked, id)
					delete(all.byID, id)
				}
			}
			return l.storePlans(ctx, tx, all, now, "")
		})
		if nids = unlocked; err == nil {
			for _, n := range all.byID {
				result.Add(&n.Plan)
			}
		}
	}
	if err != nil {
		return result, fmt.Errorf("advance routes: %w", err)
	}
	return result, nil
}

// loadRoutes locks and loads the notifications that have an open route, or all of them if reopen is true.
func (l *Ledger) loadRoutes(ctx context.Context, tx pgx.Tx, nids [][16]byte, reopen bool) (all loaded, err error) {
	if reopen {
		if err := lockNotifications(ctx, tx, "", nids); err != nil {
			return all, err
		}
	}
	positions, err := lockRoutes(ctx, tx, nids)
	if !reopen {
		nids = slices.DeleteFunc(slices.Clone(nids), func(nid [16]byte) bool { return positions[nid].Hop == 0 })
	}
	if err != nil || len(nids) == 0 {
		return all, err
	}
	// After a failover, the commit that recorded a sent hop may be missing.
	if err := l.failover.requireTrustedServer(); err != nil {
		return all, err
	}
	if all, err = l.loadNotifications(ctx, tx, "", nids, positions); err != nil {
		return all, err
	}
	for id, at := range positions {
		if all.byID[id] == nil { // retention has dropped it
			all.byID[id] = &route.Notification{ID: id, Position: at}
		}
	}
	return all, all.loadFailures(ctx, tx)
}

// suppressionFinder returns a route.FindSuppression whose first call reads the suppressions of all started hops.
func (l *Ledger) suppressionFinder(ctx context.Context, tx pgx.Tx, all loaded) route.FindSuppression {
	var stored map[notifier.DeliveryID]fact
	found := suppressions{bySubject: map[string][]notifier.Suppression{}}
	withAddressee := func(d *route.Delivery) *ledger.Leased {
		probe := &ledger.Leased{Delivery: d.Delivery}
		probe.Recipient, probe.Address = stored[d.ID].Recipient, stored[d.ID].Address
		return probe
	}
	load := sync.OnceValue(func() (err error) {
		ids := all.findDeliveries(func(d *route.Delivery) bool {
			return all.queued[d.ID] != nil && d.View.Reason != notifier.ReasonNextChannel
		})
		if stored, err = l.readDeliveries(ctx, tx, ids); err != nil {
			return err
		}
		var subjects []string
		for _, id := range ids {
			subjects = append(subjects, withAddressee(all.byID[id.Notification].Deliveries[id.Ordinal]).EverySubject()...)
		}
		rows, err := readSuppressions(ctx, tx, findSuppressionsSQL, subjects)
		for _, s := range rows {
			found.bySubject[s.subject] = append(found.bySubject[s.subject], s.Suppression)
		}
		return err
	})
	return func(d *route.Delivery) (notifier.SuppressionCause, error) {
		err := load()
		probe := withAddressee(d)
		found.markLeased(probe)
		return probe.Cause, err
	}
}

// storePlans writes the planned changes, except resolutions. why is stored with each redrive.
func (l *Ledger) storePlans(ctx context.Context, tx pgx.Tx, all loaded, now time.Time, why string) error {
	const (
		flag  = `UPDATE queue SET cancel = 'gave_up' WHERE lane = $1 AND nid = $2 AND ordinal = $3`
		start = `UPDATE later SET reason = $3, due = $4, ended = '' WHERE nid = $1 AND ordinal = $2`
		// writeBuffer.flush expects one row.
		store = `WITH stored AS (INSERT INTO route (nid, hop, deadline, due, priority, queued_for)
			SELECT nid, hop, deadline, due, priority, nullif(queued_for, '')
			FROM unnest($1::uuid[], $2::int[], $3::timestamptz[], $4::timestamptz[], $5::text[], $6::text[]) AS s(nid, hop, deadline, due, priority, queued_for)
			ON CONFLICT (nid) DO UPDATE SET hop = excluded.hop, deadline = excluded.deadline, due = excluded.due,
				priority = excluded.priority, queued_for = excluded.queued_for) SELECT 1`
		remove = `WITH closed AS (DELETE FROM route WHERE nid = ANY ($1::uuid[])) SELECT 1`
	)
	var (
		closed, moved        [][16]byte
		hops                 []int
		deadlines            []*time.Time
		due                  []time.Time
		priorities, accounts []string
	)
	c := writeBuffer{l: l, now: now}
	created := map[int64][]*route.Delivery{}
	for id, n := range all.byID {
		nid := [16]byte(id)
		for _, lost := range n.Plan.LostSends {
			c.recordLostAttempt(all.queued[lost.ID], lost.Attempt)
		}
		for _, e := range n.Plan.End {
			c.endDelivery(all.queued[e.ID], ledger.ClosedCancel, e.State, e.Reason)
		}
		for _, d := range n.Plan.Flag {
			c.batch.Queue(flag, all.queued[d.ID].lane, nid, d.ID.Ordinal)
		}
		for _, d := range n.Plan.Start {
			c.batch.Queue(start, nid, d.ID.Ordinal, d.View.Reason, d.Due)
		}
		switch at := n.Position; {
		case !n.Plan.Moved:
		case at.Hop == 0:
			closed = append(closed, nid)
		default:
			moved, hops, deadlines, due = append(moved, nid), append(hops, at.Hop), append(deadlines, zeroToNull(at.Deadline)), append(due, at.Due)
			priorities, accounts = append(priorities, string(at.Priority)), append(accounts, at.QueuedFor)
		}
		created[idDay(id)] = append(created[idDay(id)], n.Plan.Create...)
	}
	if len(closed) > 0 {
		c.batch.Queue(remove, closed)
	}
	if len(moved) > 0 {
		c.batch.Queue(store, moved, hops, deadlines, due, priorities, accounts)
	}
	for _, redrives := range created {
		if err := storeRedrives(ctx, tx, redrives, now, why); err != nil {
			return err
		}
	}
	return c.flush(ctx, tx)
}

// recordLostAttempt adds the attempt of a route.LostSend to a delivery that is about to end.
func (c *writeBuffer) recordLostAttempt(h *lockedRow, a ledger.Attempt) {
	maybe := ledger.MayHaveArrived(a.Outcome)
	h.fence++
	if maybe {
		h.Maybe++
	}
	c.recordAttempt(h, ledger.EndedLapsed, a, maybe)
}

// storeRedrives stores redrives that share a day and an operator. Even those that are due go into the later table,
// because in queue their old IDs would be below the watermark, where leases do not look.
func storeRedrives(ctx context.Context, tx pgx.Tx, redrives []*route.Delivery, now time.Time, why string) error {
	const insert = `WITH s AS MATERIALIZED (SELECT d.*, s.next, s.send_order, s.reason, s.due, s.expires_at, s.lease_ms, s.new_terms
			FROM unnest($1::uuid[], $2::int[], $3::int[], $4::text[], $5::text[], $6::timestamptz[], $7::timestamptz[], $8::int[], $10::int[])
				AS s(nid, ordinal, next, send_order, reason, due, expires_at, lease_ms, new_terms)
			CROSS JOIN LATERAL (SELECT * FROM delivery f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ordinal = s.ordinal OFFSET 0) d),
		d AS (INSERT INTO delivery (nid, send_at, ordinal, terms, lane, caps, address, content, dictionary, collapse_id, effect_key, redrive_of)
			SELECT nid, $9, next, new_terms, lane, caps, address, content, dictionary, collapse_id, effect_key, ordinal FROM s)
		INSERT INTO later (lane, nid, ordinal, send_order, capped, reason, fence, owner, ended, due, expires_at, lease_ms, terms, tries, maybe, fails, cancel)
		SELECT lane, nid, next, send_order, caps <> '', reason, 0, '', '', due, expires_at, lease_ms, new_terms, 0, 0, 0, '' FROM s`
	if len(redrives) == 0 {
		return nil
	}
	var (
		originals        []notifier.DeliveryID
		ordinals, leases []int64
		orders, reasons  []string
		routeExpiries    []*time.Time
		due, expiries    []pgtype.Timestamptz
	)
	for _, d := range redrives {
		originals, ordinals = append(originals, d.RedriveOf), append(ordinals, int64(d.ID.Ordinal))
		orders, reasons = append(orders, string(d.Order)), append(reasons, string(d.View.Reason))
		routeExpiries = append(routeExpiries, zeroToNull(d.RouteExpiry()))
		due, expiries, leases = append(due, zeroToInfinity(d.Due)), append(expiries, zeroToInfinity(d.ExpiresAt)), append(leases, d.Terms.Lease.Milliseconds())
	}
	terms, err := storeRedriveTerms(ctx, tx, redrives)
	if err != nil {
		return err
	}
	nids, chs := splitIDs(originals)
	tag, err := tx.Exec(ctx, withDayBounds(insert, idDay(nids[0])), nids, chs, ordinals, orders, reasons, due, expiries, leases, now, terms)
	if err == nil && tag.RowsAffected() != int64(len(redrives)) {
		err = errMissing
	}
	if err != nil {
		return fmt.Errorf("store redrives: %w", err)
	}
	return recordActions(ctx, tx, originals, ledger.EvidenceRedrive, notifier.OutcomeUnknown, now, redrives[0].By, why, routeExpiries...)
}

// storeRedriveTerms returns the terms ID of each redrive. It bypasses
// idCache, because tx may roll back and a second connection may not be available.
func storeRedriveTerms(ctx context.Context, tx pgx.Tx, redrives []*route.Delivery) ([]int32, error) {
	ids, stored := make([]int32, len(redrives)), map[ledger.TermsKey]int32{}
	for i, d := range redrives {
		key := ledger.KeyOfTerms(&d.Terms)
		if stored[key] == 0 {
			body, err := json.Marshal(d.Terms)
			if err == nil {
				stored[key], err = findOrInsert[int32](ctx, tx, findTermsSQL, insertTermsSQL, string(body))
			}
			if err != nil {
				return nil, fmt.Errorf("store delivery policy settings: %w", err)
			}
		}
		ids[i] = stored[key]
	}
	return ids, nil
}

// completeWakeSQL is the part of a completion that implements Completion.WakeRoute, with route.WakeDelay. See wakeRoute.
const completeWakeSQL = `,
	woken AS (UPDATE route SET due = least(due, (SELECT now FROM t) + interval '1 second') WHERE nid = ANY (ARRAY (
		SELECT r.nid FROM d CROSS JOIN LATERAL (SELECT nid FROM route f WHERE f.nid = d.nid FOR UPDATE SKIP LOCKED) r)))`

// wakeRoute makes the route of a locked delivery due, if it has one.
//
// It skips a locked route, because Advance locks routes before deliveries and waiting could deadlock. Skipping is safe:
// the lock holder is either waking the route too, or is an Advance that must still lock this delivery and will then see
// its new state.
func (c *writeBuffer) wakeRoute(h *lockedRow, t *notifier.Terms) {
	const wake = `WITH woken AS (UPDATE route SET due = least(due, $2)
			WHERE nid = (SELECT nid FROM route WHERE nid = $1 FOR UPDATE SKIP LOCKED))
		SELECT 1` // writeBuffer.flush expects one row
	if t.Hop > 0 {
		c.batch.Queue(wake, [16]byte(h.id.Notification), c.now)
	}
}
