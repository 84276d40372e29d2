package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// ResolveMany resolves deliveries in one commit.
func (l *Ledger) ResolveMany(ctx context.Context, tenant string, ids []notifier.DeliveryID, r notifier.Resolution) ([]action.Result, error) {
	plan, err := route.Resolve(ctx, &r, l.Pauses)
	if err != nil {
		return nil, err
	}
	return l.applyAction(ctx, tenant, ids, plan, r.DryRun, func(tx pgx.Tx, now time.Time, all loaded) error {
		if err := l.storePlans(ctx, tx, all, now, ""); err != nil {
			return err
		}
		var resolved []notifier.DeliveryID
		for _, n := range all.byID {
			resolved = append(resolved, n.Plan.Resolve...)
		}
		if err := addChange(ctx, tx, now, journal.Resolved(resolved, &r)); err != nil {
			return err
		}
		return recordActions(ctx, tx, resolved, ledger.EvidencePerson, ledger.ResolutionOutcome(r.Sent), now, r.By, r.Why)
	})
}

// RedriveMany redrives deliveries in one commit.
func (l *Ledger) RedriveMany(ctx context.Context, tenant string, ids []notifier.DeliveryID, r notifier.Redrive) ([]action.Result, error) {
	return l.applyAction(ctx, tenant, ids, route.Redrive(&r), r.DryRun, func(tx pgx.Tx, now time.Time, all loaded) error {
		return l.storePlans(ctx, tx, all, now, r.Why)
	})
}

// applyAction plans an action on each delivery and, unless dryRun is set, calls store, all in
// one transaction.
func (l *Ledger) applyAction(ctx context.Context, tenant string, ids []notifier.DeliveryID, plan route.Action, dryRun bool,
	store func(pgx.Tx, time.Time, loaded) error) ([]action.Result, error) {
	out := make([]action.Result, len(ids))
	nids, _ := splitIDs(ids)
	err := l.inTransactionWithRetry(ctx, func(tx pgx.Tx, now time.Time) (err error) {
		var positions map[notifier.ID]route.Position
		if !dryRun {
			if err := lockNotifications(ctx, tx, tenant, nids); err != nil {
				return err
			}
			if positions, err = lockRoutes(ctx, tx, nids); err != nil {
				return err
			}
		}
		all, err := l.loadNotifications(ctx, tx, tenant, nids, positions)
		if err != nil {
			return fmt.Errorf("read delivery states: %w", err)
		}
		for i, id := range ids {
			out[i] = plan.Apply(all.byID[id.Notification], tenant, id.Ordinal, now)
		}
		if dryRun {
			return nil
		}
		return store(tx, now, all)
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// write is like inTransaction, but prefixes an error with the name of the operation.
func (l *Ledger) write(ctx context.Context, name string, run func(tx pgx.Tx, now time.Time) error) error {
	if err := l.inTransaction(ctx, run); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// inTransactionWithRetry is like inTransaction, but retries after a conflict such as a deadlock.
func (l *Ledger) inTransactionWithRetry(ctx context.Context, run func(tx pgx.Tx, now time.Time) error) (err error) {
	for range 3 {
		if err = l.inTransaction(ctx, run); !isTransactionConflict(err) {
			break
		}
	}
	return err
}

// recordActions records who applied an action to deliveries, and why. The first record is kept. A redrive
// has an expiry for each delivery.
func recordActions(ctx context.Context, tx pgx.Tx, ids []notifier.DeliveryID, kind ledger.EvidenceKind, o notifier.Outcome, at time.Time, by, why string, expiries ...*time.Time) error {
	const insert = `INSERT INTO evidence (nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, expires_at, at, person, why)
		SELECT nid, ordinal, 0, '', $3, $4, '', '', '', expires_at, $5, $6, $7 FROM unnest($1::uuid[], $2::int[], $8::timestamptz[])
		AS s(nid, ordinal, expires_at) ON CONFLICT DO NOTHING`
	if len(ids) == 0 {
		return nil
	}
	nids, chs := splitIDs(ids)
	if _, err := tx.Exec(ctx, insert, nids, chs, kind, o.String(), at, sanitizeText(by), sanitizeText(why), expiries); err != nil {
		return fmt.Errorf("record operator action: %w", err)
	}
	return nil
}
