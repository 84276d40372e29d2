package sqlite

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/park"
)

// Return requeues leased deliveries and, if Unsent is set, those with a permit. It ends those that were cancelled or
// have no attempts left. Returning a permit without Unsent yields VerdictFenced and leaves the delivery to the sweep.
func (l *Ledger) Return(ctx context.Context, owner ledger.Owner, back []ledger.Return) ([]ledger.WriteResult, error) {
	return writeEach(ctx, l, l.ops, owner, back, (*writer).returnDelivery, func(r *ledger.Return) string { return "return " + r.ID.String() })
}

func (w *writer) returnDelivery(owner ledger.Owner, b *ledger.Return) (ledger.WriteResult, error) {
	h, err := w.findQueueRow(b.ID)
	if err != nil {
		return ledger.WriteResult{}, err
	}
	mine := h != nil && h.fence == b.Fence && h.owner == string(owner)
	if !mine || h.state != stateLeased && !(h.state == stateSending && b.Unsent) {
		return w.findEarlierReturn(owner, b.LeaseID, h)
	}
	t, err := w.termsByID(h.terms, "")
	if err != nil {
		return ledger.WriteResult{}, err
	}
	state, reason := h.Return(b, t.Retry)
	if ledger.Recorded(b) {
		if err := w.recordAttempt(h, ledger.EndedReturned, b.Attempt, b.Maybe); err != nil {
			return ledger.WriteResult{}, err
		}
	}
	// A wait can stop the hop's timer, and a failure can start it.
	if err := w.scheduleRouteAdvance(h); err != nil {
		return ledger.WriteResult{}, err
	}
	if state == notifier.StatePending {
		err := w.requeueDelivery(h, ledger.EndedReturned, reason, toMicros(w.now.Add(park.Delay(b, w.now))))
		return ledger.WriteResult{Verdict: ledger.VerdictDone, State: state, Reason: reason}, err
	}
	err = w.endDelivery(h, ledger.ClosedReturn, state, reason)
	return ledger.WriteResult{Verdict: ledger.VerdictClosed, State: state, Reason: reason}, err
}

// findEarlierReturn distinguishes a retried Return (VerdictAlready) from one whose lease was lost
// (VerdictFenced). h is the delivery's queue row, or nil if it is finished.
func (w *writer) findEarlierReturn(owner ledger.Owner, b ledger.LeaseID, h *queueRow) (ledger.WriteResult, error) {
	const recorded = `SELECT 1 FROM attempt WHERE nid = ? AND ordinal = ? AND fence = ? AND owner = ? AND ended = 'returned'`
	fenced := ledger.WriteResult{Verdict: ledger.VerdictFenced}
	if h == nil {
		return w.findEarlierOutcome(owner, b, ledger.ClosedReturn)
	}
	already := ledger.WriteResult{Verdict: ledger.VerdictAlready, State: notifier.StatePending}
	if h.state != statePending {
		already.State = notifier.StateSending // it has been leased again
	}
	if h.state == statePending && h.ended == ledger.EndedReturned && h.fence == b.Fence && h.owner == string(owner) {
		return already, nil
	}
	r, err := w.queryRow(recorded, b.ID.Notification[:], int64(b.ID.Ordinal), b.Fence, string(owner))
	if err != nil || r == nil {
		return fenced, err
	}
	return already, nil
}
