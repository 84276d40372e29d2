package sqlite

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// Complete removes deliveries from the queue and records their final outcomes. A
// retry returns VerdictAlready.
//
// A claim-first call made without a permit is still recorded, with no permit_fence, and Check reports it.
func (l *Ledger) Complete(ctx context.Context, owner ledger.Owner, done []ledger.Completion) ([]ledger.WriteResult, error) {
	if err := ledger.CheckCompletions(done); err != nil {
		return nil, err
	}
	return writeEach(ctx, l, l.ops, owner, done, (*writer).completeDelivery, func(c *ledger.Completion) string { return "complete " + c.ID.String() })
}

func (w *writer) completeDelivery(owner ledger.Owner, c *ledger.Completion) (ledger.WriteResult, error) {
	// The statement avoids SQL functions: because they can fail, SQLite would journal every page that it changes.
	const finish = `INSERT OR ROLLBACK INTO outcome (nid, ordinal, d, send_order, state, reason, fence, permit_fence, owner, closed, tries, maybe,
			finished_at, called, outcome, cause, attempt_reason, provider_status, provider_id, started_at, unit, spent_at)
		SELECT nid, ordinal, d, send_order, ?, ?, fence, permit_fence, owner, 'complete', tries, maybe,
			?, ?, ?, ?, ?, ?, ?, ?, maybe + ?, CASE WHEN capped AND ? THEN CASE ? WHEN 0 THEN leased_at ELSE ? END END
		FROM queue WHERE nid = ? AND ordinal = ? AND fence = ? AND owner = ? AND state <> 'pending'`
	a, outcome, arrived := ledger.CallOf(c)
	started := toMicros(a.StartedAt)
	nid, ch := c.ID.Notification[:], int64(c.ID.Ordinal)
	n, err := w.exec(finish, string(c.State), string(c.Reason), toMicros(w.now), c.Called, outcome, string(c.Cause), string(a.Reason),
		a.ProviderStatus, a.ProviderID, started, arrived, arrived, started, started, nid, ch, c.Fence, string(owner))
	if err != nil {
		return ledger.WriteResult{}, fmt.Errorf("write the outcome: %w", err)
	}
	if n == 0 {
		return w.findEarlierOutcome(owner, c.LeaseID, ledger.ClosedComplete)
	}
	lane, err := w.leasedLane(c.ID)
	if err != nil {
		return ledger.WriteResult{}, err
	}
	if err := w.deleteQueueRow(c.ID, queueGroup{lane, notifier.StateSending, notifier.ReasonNone}); err != nil {
		return ledger.WriteResult{}, err
	}
	if c.WakeRoute {
		if err := w.wakeRoute(c.ID.Notification, route.WakeDelay); err != nil {
			return ledger.WriteResult{}, fmt.Errorf("wake the route: %w", err)
		}
	}
	if c.Suppress != nil {
		if _, err := w.insertSuppression(*c.Suppress); err != nil {
			return ledger.WriteResult{}, fmt.Errorf("suppress: %w", err)
		}
	}
	return ledger.WriteResult{Verdict: ledger.VerdictDone, State: c.State, Reason: c.Reason}, nil
}

func (w *writer) deleteQueueRow(id notifier.DeliveryID, counted queueGroup) error {
	const out = `DELETE FROM queue WHERE nid = ? AND ordinal = ?`
	n, err := w.exec(out, id.Notification[:], int64(id.Ordinal))
	if err != nil || n != 1 {
		return fmt.Errorf("dequeue: %w", errOrMissing(err))
	}
	delete(w.leases, id)
	w.moved[counted]--
	return nil
}

// leasedLane returns a leased delivery's lane, from the cache if this process leased it.
func (w *writer) leasedLane(id notifier.DeliveryID) (int64, error) {
	const find = `SELECT lane FROM queue WHERE nid = ? AND ordinal = ?`
	if lane, ok := w.leases[id]; ok {
		return lane, nil
	}
	r, err := w.queryRow(find, id.Notification[:], int64(id.Ordinal))
	if err != nil || r == nil {
		return 0, fmt.Errorf("find the delivery's queue: %w", errOrMissing(err))
	}
	return r.int(0), nil
}

// findEarlierOutcome distinguishes a retried write from one whose lease was lost. It returns VerdictAlready if the
// stored outcome has the same owner, fence and closed column, and otherwise VerdictFenced.
func (w *writer) findEarlierOutcome(owner ledger.Owner, h ledger.LeaseID, closed string) (ledger.WriteResult, error) {
	const find = `SELECT state, reason FROM outcome WHERE nid = ? AND ordinal = ? AND fence = ? AND owner = ? AND closed = ?`
	r, err := w.queryRow(find, h.ID.Notification[:], int64(h.ID.Ordinal), h.Fence, string(owner), closed)
	if err != nil {
		return ledger.WriteResult{}, fmt.Errorf("read the outcome: %w", err)
	}
	if r == nil {
		return ledger.WriteResult{Verdict: ledger.VerdictFenced}, nil
	}
	return ledger.WriteResult{Verdict: ledger.VerdictAlready, State: notifier.State(r.str(0)), Reason: notifier.Reason(r.str(1))}, nil
}
