package sqlite

import (
	"context"
	"fmt"
	"time"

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
	return l.applyAction(ctx, tenant, ids, plan, r.DryRun, func(w *writer, n *loaded) error {
		if err := w.storePlan(n, ""); err != nil {
			return err
		}
		for _, id := range n.Plan.Resolve {
			if err := w.recordAction(id, ledger.EvidencePerson, ledger.ResolutionOutcome(r.Sent), r.By, r.Why, time.Time{}); err != nil {
				return err
			}
		}
		return w.addChange(journal.Resolved(n.Plan.Resolve, &r))
	})
}

// RedriveMany redrives deliveries in one commit.
func (l *Ledger) RedriveMany(ctx context.Context, tenant string, ids []notifier.DeliveryID, r notifier.Redrive) ([]action.Result, error) {
	return l.applyAction(ctx, tenant, ids, route.Redrive(&r), r.DryRun, func(w *writer, n *loaded) error { return w.storePlan(n, r.Why) })
}

// applyAction plans an action on each delivery and, unless dryRun is set, calls store for each
// notification, all in one transaction.
func (l *Ledger) applyAction(ctx context.Context, tenant string, ids []notifier.DeliveryID, plan route.Action, dryRun bool,
	store func(*writer, *loaded) error) ([]action.Result, error) {
	out := make([]action.Result, len(ids))
	err := l.writeAndWait(ctx, func(w *writer) (err error) {
		var inOrder []*loaded
		byID := map[notifier.ID]*loaded{}
		for i, id := range ids {
			n := byID[id.Notification]
			if n == nil {
				if n, err = w.loadNotification(id.Notification); err != nil {
					return fmt.Errorf("read %v: %w", id, err)
				}
				byID[n.ID], inOrder = n, append(inOrder, n)
			}
			out[i] = plan.Apply(&n.Notification, tenant, id.Ordinal, w.now)
		}
		for i := 0; i < len(inOrder) && err == nil && !dryRun; i++ {
			err = store(w, inOrder[i])
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// recordAction records who applied an action to a delivery, and why. The first record is kept. expires is set for a redrive.
func (w *writer) recordAction(id notifier.DeliveryID, kind ledger.EvidenceKind, o notifier.Outcome, by, why string, expires time.Time) error {
	const insert = `INSERT INTO evidence (nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, started_at, expires_at, at, person, why)
		VALUES (?, ?, 0, '', ?, ?, '', '', '', 0, ?, ?, ?, ?) ON CONFLICT DO NOTHING`
	_, err := w.exec(insert, id.Notification[:], int64(id.Ordinal), string(kind), o.String(), toMicros(expires), toMicros(w.now), by, why)
	if err != nil {
		return fmt.Errorf("record operator action: %w", err)
	}
	return nil
}
