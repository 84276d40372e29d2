package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/route"
	"github.com/notifier/notifier/ledger"
)

// DueRoutes returns up to limit notifications that need Advance, most overdue first.
func (l *Ledger) DueRoutes(ctx context.Context, limit int) (ids []notifier.ID, err error) {
	const due = `SELECT nid FROM route WHERE due <= ` + sqlNow + ` ORDER BY due LIMIT $2`
	rows, err := l.hot.Query(ctx, due, l.now(), max(limit, 0))
	if err == nil {
		var nid [16]byte
		_, err = pgx.ForEachRow(rows, []any{&nid}, func() error { ids = append(ids, nid); return nil })
	}
	if err != nil {
		return nil, fmt.Errorf("find due routes: %w", err)
	}
	return ids, nil
}

// Advance applies the routing rules to a notification. It is idempotent and meant
// for the delivery engine.
func (l *Ledger) Advance(ctx context.Context, id notifier.ID, paused route.Paused) (route.Result, error) {
	const lock = `SELECT hop, deadline FROM route WHERE nid = $1 FOR UPDATE`
	var plan route.Plan
	err := l.begin(ctx, func(tx pgx.Tx, now time.Time) error {
		var hop int
		var deadline pgtype.Timestamptz
		switch err := tx.QueryRow(ctx, lock, [16]byte(id)).Scan(&hop, &deadline); {
		case errors.Is(err, pgx.ErrNoRows):
			return nil
		case err != nil:
			return err
		}
		// After a failover, the commit that recorded a sent hop may be missing.
		if err := l.trust.check(); err != nil {
			return err
		}
		all, rows, err := l.loadRoute(ctx, tx, id)
		if err != nil {
			return err
		}
		plan = route.Advance(route.Position{Hop: hop, Deadline: timeOf(deadline)}, all, now, paused)
		c := changes{l: l, now: now}
		c.applyPlan(id, &plan, rows)
		return c.run(ctx, tx)
	})
	if err != nil {
		return route.Result{}, fmt.Errorf("advance the route of %v: %w", id, err)
	}
	return plan.Result(), nil
}

// loadRoute returns a notification's deliveries and the locked rows of the unfinished ones.
// It returns none if retention has dropped the notification.
func (l *Ledger) loadRoute(ctx context.Context, tx pgx.Tx, id notifier.ID) ([]route.Delivery, map[notifier.DeliveryID]*held, error) {
	const states = `SELECT d.ch, coalesce(o.state, ''), coalesce(o.reason, ''), coalesce(o.provider_id, ''),
			coalesce(o.maybe + (o.called AND o.outcome IN ('sent', 'unknown'))::int, 0), coalesce(r.reason, ''), r.due,
			EXISTS (SELECT 1 FROM evidence e WHERE e.nid = $1 AND e.nid BETWEEN $day AND e.ch = d.ch)
		FROM generate_series(0, $2::int - 1) d(ch)
		LEFT JOIN LATERAL (SELECT * FROM outcome f WHERE f.nid = $1 AND f.nid BETWEEN $day AND f.ch = d.ch OFFSET 0) o ON true
		LEFT JOIN LATERAL (SELECT * FROM later f WHERE f.nid = $1 AND f.ch = d.ch OFFSET 0) r ON true`
	all, err := l.routeFacts(ctx, tx, id)
	if err != nil || len(all) == 0 {
		return nil, nil, err
	}
	ids := make([]notifier.DeliveryID, len(all))
	for i := range all {
		ids[i] = all[i].ID
	}
	locked, err := l.seize(ctx, tx, all[0].Tenant, ids)
	if err != nil {
		return nil, nil, err
	}
	found, err := queryRows[struct {
		Ordinal     int
		State       notifier.State
		Reason      notifier.Reason
		ProviderID  string
		Maybe       int
		Wait        notifier.Reason
		Due         pgtype.Timestamptz
		HasEvidence bool
	}](ctx, tx, onDay(states, dayOf(id)), [16]byte(id), len(all))
	if err != nil {
		return nil, nil, err
	}
	for _, r := range found {
		d := &all[r.Ordinal]
		if h := locked.rows[d.ID]; h != nil {
			d.Fence, d.Outcome.Maybe, d.Cancel, d.Wait, d.Due = h.fence, h.Maybe, h.Cancel, r.Wait, timeOf(r.Due)
			d.InFlight = h.status != statusPending && ledger.MayBeArriving(h.Order, h.status == statusSending)
			continue
		}
		if r.State == "" {
			return nil, nil, errMissing
		}
		d.Outcome = ledger.Standing{State: r.State, Reason: r.Reason, Maybe: r.Maybe}
		if r.HasEvidence {
			evidence, err := readEvidence(ctx, tx, d.ID)
			if err != nil {
				return nil, nil, err
			}
			d.Outcome.ApplyEvidence(r.ProviderID, evidence[0])
		}
	}
	return all, locked.rows, nil
}

// routeFacts reads the immutable fields of a notification's deliveries, by ordinal.
func (l *Ledger) routeFacts(ctx context.Context, tx pgx.Tx, id notifier.ID) ([]route.Delivery, error) {
	const list = `SELECT d.lane, d.terms, n.policy, d.effect_key, d.redrive_of, n.tenant, d.send_at, n.expires_at
		FROM notification n, delivery d WHERE n.nid = $1 AND n.nid BETWEEN $day AND d.nid = $1 AND d.nid BETWEEN $day ORDER BY d.ch`
	found, err := queryRows[struct {
		Lane              int16
		Terms, Policy     int32
		EffectKey         []byte
		RedriveOf         *uint16
		Tenant            string
		SendAt, ExpiresAt pgtype.Timestamptz
	}](ctx, tx, onDay(list, dayOf(id)), [16]byte(id))
	if err != nil {
		return nil, err
	}
	all := make([]route.Delivery, len(found))
	for i, r := range found {
		policy, err := l.words.policyFor(ctx, tx, r.Policy)
		if err != nil {
			return nil, err
		}
		d := &all[i]
		d.ID, d.Tenant, d.Type, d.Order = notifier.DeliveryID{Notification: id, Ordinal: uint16(i)}, r.Tenant, policy.typ, policy.order
		d.RedriveOf, d.SendAt, d.ExpiresAt = redriveOf(d.ID, r.RedriveOf), timeOf(r.SendAt), timeOf(r.ExpiresAt)
		if d.EffectKey, err = unpack(r.EffectKey); err != nil {
			return nil, err
		}
		if d.Lane, err = l.words.lane(ctx, tx, r.Lane); err != nil {
			return nil, err
		}
		if d.Terms, err = l.words.termsFor(ctx, tx, r.Terms, ""); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// queryRows scans each row of a query into the fields of a T, by position.
func queryRows[T any](ctx context.Context, tx pgx.Tx, query string, args ...any) ([]T, error) {
	rows, err := tx.Query(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowToStructByPos[T])
}

func (c *changes) applyPlan(nid [16]byte, p *route.Plan, rows map[notifier.DeliveryID]*held) {
	const (
		flag   = `UPDATE q SET cancel = 'gave_up' WHERE lane = $1 AND nid = $2 AND ch = $3`
		start  = `UPDATE later SET reason = $3, due = $4, ended = ` + levelTag + ` WHERE nid = $1 AND ch = $2`
		store  = `UPDATE route SET hop = $2, deadline = $3, due = $4 WHERE nid = $1`
		remove = `DELETE FROM route WHERE nid = $1`
	)
	for _, d := range p.End {
		c.finish(rows[d.ID], ledger.ClosedCancel, notifier.StateSuppressed, notifier.ReasonGaveUp)
	}
	for _, d := range p.Flag {
		c.batch.Queue(flag, rows[d.ID].lane, nid, d.ID.Ordinal)
	}
	for _, d := range p.Start {
		c.batch.Queue(start, nid, d.ID.Ordinal, d.Wait, d.Due)
	}
	if p.Next.Hop == 0 {
		c.batch.Queue(remove, nid)
		return
	}
	c.batch.Queue(store, nid, p.Next.Hop, orNull(p.Next.Deadline), p.Next.Due)
}

// wakeRoute makes the route of a locked delivery due, if it has one.
//
// Advance locks the route first, so waiting for it here could deadlock. Skipping is safe:
// the lock holder is either waking the route too, or is an Advance that must still lock
// this delivery and will then see its new state.
func (c *changes) wakeRoute(h *held, t *notifier.Terms) {
	const wake = `WITH woken AS (UPDATE route SET due = least(due, $2)
			WHERE nid = (SELECT nid FROM route WHERE nid = $1 FOR UPDATE SKIP LOCKED))
		SELECT 1` // run expects one row
	if t.Hop > 0 {
		c.batch.Queue(wake, [16]byte(h.id.Notification), c.now)
	}
}

// checkRouteRedrive applies route.CheckRedrive to a routed claim_first delivery.
func (l *Ledger) checkRouteRedrive(ctx context.Context, tx pgx.Tx, id notifier.ID, s *ended) error {
	t, err := l.words.termsFor(ctx, tx, s.terms, "")
	if err != nil || t.Hop == 0 || s.Order != notifier.OrderClaimFirst {
		return err
	}
	all, _, err := l.loadRoute(ctx, tx, id)
	if err != nil {
		return err
	}
	return route.CheckRedrive(t.Hop, all)
}
