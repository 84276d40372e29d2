package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/park"
)

// lockSQL locks queue rows by their key.
const lockSQL = `SELECT ` + heldColumns + ` FROM unnest($1::smallint[], $2::uuid[], $3::int[]) AS s(lane, nid, ordinal)
	CROSS JOIN LATERAL (SELECT * FROM queue q WHERE q.lane = s.lane AND q.nid = s.nid AND q.ordinal = s.ordinal FOR UPDATE) q`

// Return requeues leased deliveries and, with Unsent, permitted ones. It
// ends those that were cancelled or have no attempts left. Returning a permit without
// Unsent yields VerdictFenced and leaves the delivery to the sweep.
//
// Return commits a new conditional write, so success confirms the row's state, also on
// a synchronous standby, even if the result of Permit was uncertain.
func (l *Ledger) Return(ctx context.Context, owner ledger.Owner, back []ledger.Return) ([]ledger.WriteResult, error) {
	if len(back) == 0 {
		return nil, nil
	}
	out := make([]ledger.WriteResult, len(back))
	err := l.inTransaction(ctx, func(tx pgx.Tx, now time.Time) error {
		ids := make([]notifier.DeliveryID, len(back))
		for i := range back {
			ids[i] = back[i].ID
		}
		rows, err := l.lockQueueRows(ctx, tx, ids)
		if err != nil {
			return err
		}
		c := writeBuffer{l: l, now: now}
		for i := range back {
			h := rows[back[i].ID]
			if h == nil { // the item may repeat an earlier one, whose writes findEarlierReturn must see
				if err := c.flush(ctx, tx); err != nil {
					return err
				}
				c.batch = pgx.Batch{}
			}
			if out[i], err = l.returnDelivery(ctx, tx, &c, owner, &back[i], h); err != nil {
				return fmt.Errorf("return %v: %w", back[i].ID, err)
			}
			if out[i].Verdict != ledger.VerdictFenced && out[i].Verdict != ledger.VerdictAlready {
				delete(rows, back[i].ID) // a duplicate in the same batch gets VerdictAlready
			}
		}
		return c.flush(ctx, tx)
	})
	if err != nil {
		return nil, fmt.Errorf("return: %w", err)
	}
	return out, nil
}

func (l *Ledger) lockQueueRows(ctx context.Context, tx pgx.Tx, ids []notifier.DeliveryID) (map[notifier.DeliveryID]*lockedRow, error) {
	lanes, err := l.findLanes(ctx, tx, ids)
	if err != nil {
		return nil, err
	}
	var c leaseColumns
	for _, i := range indexesInKeyOrder(lanes, ids) {
		if lanes[i] >= 0 {
			c.add(lanes[i], ledger.LeaseID{ID: ids[i]})
		}
	}
	rows, _ := tx.Query(ctx, lockSQL, c.lane, c.nid, c.ch) // scanLockedRows returns the error
	out := make(map[notifier.DeliveryID]*lockedRow)
	return out, scanLockedRows(rows, func(h *lockedRow) { out[h.id] = h })
}

func (l *Ledger) returnDelivery(ctx context.Context, tx pgx.Tx, c *writeBuffer, owner ledger.Owner, b *ledger.Return, h *lockedRow) (ledger.WriteResult, error) {
	mine := h != nil && h.fence == b.Fence && h.owner == owner
	if !mine || h.status != statusLeased && (h.status != statusSending || !b.Unsent) {
		return l.findEarlierReturn(ctx, tx, owner, b.LeaseID, h)
	}
	t, err := l.lookups.termsFor(ctx, tx, h.terms, "")
	if err != nil {
		return ledger.WriteResult{}, err
	}
	state, reason := h.Return(b, t.Retry)
	c.wakeRoute(h, &t) // a wait can stop the hop's timer, and a failure can start it
	if ledger.Recorded(b) {
		c.recordAttempt(h, ledger.EndedReturned, b.Attempt, b.Maybe)
	}
	if state != notifier.StatePending {
		c.endDelivery(h, ledger.ClosedReturn, state, reason)
		return ledger.WriteResult{Verdict: ledger.VerdictClosed, State: state, Reason: reason}, nil
	}
	c.requeueDelivery(h, ledger.EndedReturned, reason, park.Delay(b, c.now))
	return ledger.WriteResult{Verdict: ledger.VerdictDone, State: state, Reason: reason}, nil
}

// findEarlierReturn distinguishes a retried Return (VerdictAlready) from one whose lease was lost
// (VerdictFenced). h is the delivery's row in queue, or nil.
func (l *Ledger) findEarlierReturn(ctx context.Context, tx pgx.Tx, owner ledger.Owner, b ledger.LeaseID, h *lockedRow) (ledger.WriteResult, error) {
	const (
		waiting  = `SELECT fence, owner, ended FROM later WHERE nid = $1 AND ordinal = $2`
		recorded = `SELECT EXISTS (SELECT 1 FROM attempt_end WHERE nid = $1 AND nid BETWEEN $day AND ordinal = $2 AND fence = $3 AND owner = $4 AND ended = 'returned')`
	)
	fenced := ledger.WriteResult{Verdict: ledger.VerdictFenced}
	nid, ch := [16]byte(b.ID.Notification), b.ID.Ordinal
	if h == nil {
		h = new(lockedRow)
		switch err := tx.QueryRow(ctx, waiting, nid, ch).Scan(&h.fence, &h.owner, &h.ended); {
		case errors.Is(err, pgx.ErrNoRows):
			return l.findEarlierOutcome(ctx, tx, owner, b, ledger.ClosedReturn)
		case err != nil:
			return fenced, err
		}
	}
	already := ledger.WriteResult{Verdict: ledger.VerdictAlready, State: notifier.StatePending}
	if h.status != statusPending {
		already.State = notifier.StateSending // it has been leased again
	}
	if h.status == statusPending && h.ended == ledger.EndedReturned && h.fence == b.Fence && h.owner == owner {
		return already, nil
	}
	var before bool
	if err := tx.QueryRow(ctx, withDayBounds(recorded, idDay(b.ID.Notification)), nid, ch, b.Fence, owner).Scan(&before); err != nil || !before {
		return fenced, err
	}
	return already, nil
}
