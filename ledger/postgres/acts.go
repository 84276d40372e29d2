package postgres

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/ledger"
)

// Resolve records a manual resolution without modifying the outcome. It is idempotent.
func (l *Ledger) Resolve(ctx context.Context, tenant string, r notifier.Resolution) (already bool, err error) {
	result, err := action.Only(l.ResolveMany(ctx, tenant, []notifier.DeliveryID{r.ID}, r))
	return result.Already, err
}

// Redrive creates a new delivery with the content of a failed one. It is idempotent:
// a retry returns the delivery that the first call created.
func (l *Ledger) Redrive(ctx context.Context, tenant string, r notifier.Redrive) (notifier.Redriven, error) {
	return action.Only(l.RedriveMany(ctx, tenant, []notifier.DeliveryID{r.ID}, r))
}

// ResolveMany resolves deliveries in one commit. It is meant for the delivery engine.
func (l *Ledger) ResolveMany(ctx context.Context, tenant string, ids []notifier.DeliveryID, r notifier.Resolution) ([]action.Result, error) {
	return l.actOn(ctx, tenant, ids, r.DryRun, func(tx pgx.Tx, now time.Time, round []*ended) error {
		var resolved []notifier.DeliveryID
		for _, s := range round {
			if s.result.Already, s.result.Err = s.Resolve(&r, now); s.result.Err == nil && !s.result.Already && !r.DryRun {
				resolved = append(resolved, s.id)
			}
		}
		return recordActs(ctx, tx, resolved, notifier.EvidencePerson, ledger.Said(r.Sent), now, r.By, r.Why)
	})
}

// RedriveMany redrives deliveries in one commit. It is meant for the delivery engine.
func (l *Ledger) RedriveMany(ctx context.Context, tenant string, ids []notifier.DeliveryID, r notifier.Redrive) ([]action.Result, error) {
	return l.actOn(ctx, tenant, ids, r.DryRun, func(tx pgx.Tx, now time.Time, round []*ended) error {
		var allowed []*ended
		for _, s := range round {
			s.result.Maybe = s.Maybe
			if s.redrivenAs != nil {
				s.result.ID, s.result.Already = notifier.DeliveryID{Notification: s.id.Notification, Ordinal: *s.redrivenAs}, true
				continue
			}
			expires, err := s.Redrive(&r, now)
			if err == nil {
				err = l.checkRouteRedrive(ctx, tx, s.id.Notification, s)
			}
			var rejected *notifier.Error
			switch {
			case errors.As(err, &rejected):
				s.result.Err = rejected
			case err != nil:
				return err
			case !r.DryRun:
				s.ExpiresAt, allowed = expires, append(allowed, s)
			}
		}
		return l.storeRedrives(ctx, tx, allowed, &r, now)
	})
}

// actOn locks the deliveries' notifications, unless dryRun is set, and calls apply for each
// round of deliveries in one transaction. apply sets their results.
func (l *Ledger) actOn(ctx context.Context, tenant string, ids []notifier.DeliveryID, dryRun bool, apply func(tx pgx.Tx, now time.Time, round []*ended) error) ([]action.Result, error) {
	out := make([]action.Result, len(ids))
	err := l.beginRetrying(ctx, func(tx pgx.Tx, now time.Time) error {
		clear(out)
		if !dryRun {
			if err := lockNotifications(ctx, tx, tenant, ids); err != nil {
				return err
			}
		}
		for _, round := range splitRounds(ids, out) {
			found, err := readStandings(ctx, tx, tenant, round)
			if err != nil {
				return fmt.Errorf("read delivery states: %w", err)
			}
			if err := apply(tx, now, found); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// beginRetrying is like begin, but retries a transaction that lost a conflict such as a deadlock.
func (l *Ledger) beginRetrying(ctx context.Context, run func(tx pgx.Tx, now time.Time) error) (err error) {
	for range 3 {
		if err = l.begin(ctx, run); !aborted(err) {
			break
		}
	}
	return err
}

// splitRounds groups deliveries so that a round has one day's partition and at most one
// delivery of each notification. An action therefore sees the effects of those before it on
// the same notification: a redrive takes an ordinal, and can forbid redriving another hop.
func splitRounds(ids []notifier.DeliveryID, results []action.Result) (rounds [][]*ended) {
	type roundKey struct{ day, nth int64 }
	index, seen := make(map[roundKey]int), make(map[notifier.ID]int64)
	for i, id := range ids {
		key := roundKey{dayOf(id.Notification), seen[id.Notification]}
		seen[id.Notification]++
		if _, ok := index[key]; !ok {
			index[key], rounds = len(rounds), append(rounds, nil)
		}
		rounds[index[key]] = append(rounds[index[key]], &ended{id: id, result: &results[i]})
	}
	return rounds
}

// storeRedrives copies deliveries of one round. The copies are due now, but go into later,
// because in q they would be behind the watermark.
func (l *Ledger) storeRedrives(ctx context.Context, tx pgx.Tx, round []*ended, r *notifier.Redrive, now time.Time) error {
	const insert = `WITH s AS MATERIALIZED (SELECT d.*, s.next, s.ord, s.expires_at, s.lease_ms
			FROM unnest($1::uuid[], $2::int[], $3::int[], $4::text[], $5::timestamptz[], $6::int[]) AS s(nid, ch, next, ord, expires_at, lease_ms)
			CROSS JOIN LATERAL (SELECT * FROM delivery f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ch = s.ch OFFSET 0) d),
		d AS (INSERT INTO delivery (nid, send_at, ch, terms, lane, caps, address, content, collapse_id, effect_key, redrive_of)
			SELECT nid, $7, next, terms, lane, caps, address, content, collapse_id, effect_key, ch FROM s)
		INSERT INTO later (lane, nid, ch, ord, capped, reason, fence, owner, ended, due, expires_at, lease_ms, terms, tries, maybe, fails, cancel)
		SELECT lane, nid, next, ord, caps <> '', 'due', 0, '', ` + levelTag + `, $7, expires_at, lease_ms, terms, 0, 0, 0, '' FROM s`
	if len(round) == 0 {
		return nil
	}
	var (
		ids          []notifier.DeliveryID
		next, leases []int64
		orders       []string
		expiries     []pgtype.Timestamptz
	)
	for _, s := range round {
		if s.next > math.MaxUint16 {
			return fmt.Errorf("redrive %v: the notification has reached the limit of %d deliveries", s.id, s.next)
		}
		t, err := l.words.termsFor(ctx, tx, s.terms, "")
		if err != nil {
			return err
		}
		if s.result.Lane, err = l.words.lane(ctx, tx, s.lane); err != nil {
			return err
		}
		s.result.ID = notifier.DeliveryID{Notification: s.id.Notification, Ordinal: uint16(s.next)}
		ids, next, orders = append(ids, s.id), append(next, s.next), append(orders, string(s.Order))
		expiries, leases = append(expiries, orNever(s.ExpiresAt)), append(leases, t.Lease.Milliseconds())
	}
	nids, chs := split(ids)
	tag, err := tx.Exec(ctx, onDay(insert, dayOf(nids[0])), nids, chs, next, orders, expiries, leases, now)
	if err == nil && tag.RowsAffected() != int64(len(ids)) {
		err = errMissing
	}
	if err != nil {
		return fmt.Errorf("store redrives: %w", err)
	}
	return recordActs(ctx, tx, ids, notifier.EvidenceRedrive, notifier.OutcomeUnknown, now, r.By, r.Why)
}

// recordActs records who applied an action to deliveries, and why.
func recordActs(ctx context.Context, tx pgx.Tx, ids []notifier.DeliveryID, kind notifier.EvidenceKind, o notifier.Outcome, at time.Time, by, why string) error {
	const insert = `INSERT INTO evidence (nid, ch, fence, owner, kind, outcome, reason, provider_status, provider_id, at, person, why)
		SELECT nid, ch, 0, '', $3, $4, '', '', '', $5, $6, $7 FROM unnest($1::uuid[], $2::int[]) AS s(nid, ch)`
	if len(ids) == 0 {
		return nil
	}
	nids, chs := split(ids)
	if _, err := tx.Exec(ctx, insert, nids, chs, kind, o.String(), at, text(by), text(why)); err != nil {
		return fmt.Errorf("record operator action: %w", err)
	}
	return nil
}
