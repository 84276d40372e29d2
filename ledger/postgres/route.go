package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reach"
	"github.com/notifier/notifier/internal/storage/route"
	"github.com/notifier/notifier/ledger"
)

// DueRoutes returns up to limit notifications that need Advance, most overdue first.
func (l *Ledger) DueRoutes(ctx context.Context, limit int) (ids []notifier.ID, err error) {
	const due = `SELECT nid FROM route WHERE due <= ` + sqlNow + ` ORDER BY due LIMIT $2`
	rows, err := l.hot.Query(ctx, due, l.clockArgument(), max(limit, 0))
	if err == nil {
		var nid [16]byte
		_, err = pgx.ForEachRow(rows, []any{&nid}, func() error { ids = append(ids, nid); return nil })
	}
	if err != nil {
		return nil, fmt.Errorf("find due routes: %w", err)
	}
	return ids, nil
}

// Advance is like AdvanceRoute with only Options.Paused set.
func (l *Ledger) Advance(ctx context.Context, id notifier.ID, paused route.Paused) (route.Result, error) {
	return l.AdvanceRoute(ctx, id, route.Options{Paused: paused})
}

// AdvanceRoute applies the routing rules to a notification. It is idempotent and meant
// for the delivery engine.
func (l *Ledger) AdvanceRoute(ctx context.Context, id notifier.ID, o route.Options) (result route.Result, err error) {
	upgraded, err := l.hasFinishedUpgrade(ctx, &l.currentOn, currentLevel)
	if err != nil {
		return result, err
	}
	nids, needsLock := [][16]byte{id}, false
	err = l.inTransactionWithRetry(ctx, func(tx pgx.Tx, now time.Time) error {
		result = route.Result{}
		if o.Reopen {
			if err := lockNotifications(ctx, tx, "", nids); err != nil {
				return err
			}
		}
		positions, err := lockRoutes(ctx, tx, nids)
		if err != nil || len(positions) == 0 && !o.Reopen {
			return err
		}
		// After a failover, the commit that recorded a sent hop may be missing.
		if err := l.failover.requireTrustedServer(); err != nil {
			return err
		}
		all, err := l.loadNotifications(ctx, tx, "", nids, positions)
		if err != nil {
			return err
		}
		if err := all.loadFailures(ctx, tx); err != nil {
			return err
		}
		if all.byID[id] == nil { // retention has dropped it
			all.byID[id] = &route.Notification{ID: id, Position: positions[id]}
		}
		n := all.byID[id]
		n.Upgrading = !upgraded
		err = n.Advance(now, o, func(d *route.Delivery) (notifier.SuppressionCause, error) { return l.suppressionCause(ctx, tx, d) })
		if err != nil {
			return err
		}
		if needsLock = len(n.Plan.Create) > 0 && !o.Reopen; needsLock {
			return nil
		}
		result = n.Plan.Result()
		return l.storePlans(ctx, tx, all, now, "")
	})
	if err != nil {
		return route.Result{}, fmt.Errorf("advance the route of %v: %w", id, err)
	}
	if o.Reopen = needsLock; needsLock {
		return l.AdvanceRoute(ctx, id, o)
	}
	return result, nil
}

// suppressionCause implements route.FindSuppression.
func (l *Ledger) suppressionCause(ctx context.Context, tx pgx.Tx, d *route.Delivery) (notifier.SuppressionCause, error) {
	stored, err := l.readDeliveries(ctx, tx, []notifier.DeliveryID{d.ID})
	if err != nil {
		return "", err
	}
	probe := notifier.Leased{Delivery: d.Delivery}
	probe.Recipient, probe.Address = stored[d.ID].Recipient, stored[d.ID].Address
	found, err := readSuppressions(ctx, tx, findSuppressionsSQL, probe.EverySubject())
	for i := range found {
		reach.MarkSuppressed(&probe, &found[i].Suppression)
	}
	return probe.Cause, err
}

// storePlans writes the planned changes, except resolutions. why is stored with each redrive.
func (l *Ledger) storePlans(ctx context.Context, tx pgx.Tx, all loaded, now time.Time, why string) error {
	const (
		flag  = `UPDATE q SET cancel = 'gave_up' WHERE lane = $1 AND nid = $2 AND ch = $3`
		start = `UPDATE later SET reason = $3, due = $4, ended = ` + levelTag + ` WHERE nid = $1 AND ch = $2`
		store = `INSERT INTO route (nid, hop, deadline, due) VALUES ($1, $2, $3, $4)
			ON CONFLICT (nid) DO UPDATE SET hop = excluded.hop, deadline = excluded.deadline, due = excluded.due`
		remove = `DELETE FROM route WHERE nid = $1`
	)
	c := writeBuffer{l: l, now: now}
	created := map[int64][]*route.Delivery{}
	for id, n := range all.byID {
		nid := [16]byte(id)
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
			c.batch.Queue(remove, nid)
		default:
			c.batch.Queue(store, nid, at.Hop, zeroToNull(at.Deadline), at.Due)
		}
		created[idDay(id)] = append(created[idDay(id)], n.Plan.Create...)
	}
	for _, redrives := range created {
		if err := storeRedrives(ctx, tx, redrives, now, why); err != nil {
			return err
		}
	}
	return c.flush(ctx, tx)
}

// storeRedrives stores redrives that share a day and an operator. Even those that are due go into the later table,
// because in q their old IDs would be below the watermark, where leases do not look.
func storeRedrives(ctx context.Context, tx pgx.Tx, redrives []*route.Delivery, now time.Time, why string) error {
	const insert = `WITH s AS MATERIALIZED (SELECT d.*, s.next, s.ord, s.reason, s.due, s.expires_at, s.lease_ms, coalesce(nullif(s.renewed, 0), d.terms) AS new_terms
			FROM unnest($1::uuid[], $2::int[], $3::int[], $4::text[], $5::text[], $6::timestamptz[], $7::timestamptz[], $8::int[], $10::int[])
				AS s(nid, ch, next, ord, reason, due, expires_at, lease_ms, renewed)
			CROSS JOIN LATERAL (SELECT * FROM delivery f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ch = s.ch OFFSET 0) d),
		d AS (INSERT INTO delivery (nid, send_at, ch, terms, lane, caps, address, content, collapse_id, effect_key, redrive_of)
			SELECT nid, $9, next, new_terms, lane, caps, address, content, collapse_id, effect_key, ch FROM s)
		INSERT INTO later (lane, nid, ch, ord, capped, reason, fence, owner, ended, due, expires_at, lease_ms, terms, tries, maybe, fails, cancel)
		SELECT lane, nid, next, ord, caps <> '', reason, 0, '', ` + levelTag + `, due, expires_at, lease_ms, new_terms, 0, 0, 0, '' FROM s`
	if len(redrives) == 0 {
		return nil
	}
	var (
		originals        []notifier.DeliveryID
		ordinals, leases []int64
		orders, reasons  []string
		notes            []string
		due, expiries    []pgtype.Timestamptz
	)
	for _, d := range redrives {
		originals, ordinals = append(originals, d.RedriveOf), append(ordinals, int64(d.ID.Ordinal))
		orders, reasons, notes = append(orders, string(d.Order)), append(reasons, string(d.View.Reason)), append(notes, d.RedriveNote())
		due, expiries, leases = append(due, zeroToInfinity(d.Due)), append(expiries, zeroToInfinity(d.ExpiresAt)), append(leases, d.Terms.Lease.Milliseconds())
	}
	renewed, err := storeRenewedTerms(ctx, tx, redrives)
	if err != nil {
		return err
	}
	nids, chs := splitIDs(originals)
	tag, err := tx.Exec(ctx, withDayBounds(insert, idDay(nids[0])), nids, chs, ordinals, orders, reasons, due, expiries, leases, now, renewed)
	if err == nil && tag.RowsAffected() != int64(len(redrives)) {
		err = errMissing
	}
	if err != nil {
		return fmt.Errorf("store redrives: %w", err)
	}
	return recordActions(ctx, tx, originals, notifier.EvidenceRedrive, notifier.OutcomeUnknown, now, redrives[0].By, why, notes...)
}

// storeRenewedTerms returns the terms ID of each redrive that has a key revision, and zero for the others. It bypasses
// idCache, because tx may roll back and a second connection may not be available.
func storeRenewedTerms(ctx context.Context, tx pgx.Tx, redrives []*route.Delivery) ([]int32, error) {
	ids, stored := make([]int32, len(redrives)), map[ledger.TermsKey]int32{}
	for i, d := range redrives {
		key := ledger.KeyOfTerms(&d.Terms)
		if d.Terms.KeyRevision > 0 && stored[key] == 0 {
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
