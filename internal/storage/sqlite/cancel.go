package sqlite

import (
	"context"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// CancelMany ends pending deliveries and claim-first deliveries that have no permit yet.
// It flags in-flight deliveries so that they are not retried. Results are in input order and omit IDs that do not
// belong to the tenant.
func (l *Ledger) CancelMany(ctx context.Context, tenant string, ids []notifier.DeliveryID, by notifier.Cancellation) ([]action.Cancelled, error) {
	if by.Reason == notifier.ReasonNone {
		return nil, fmt.Errorf("cancel: a reason is required")
	}
	if len(ids) == 0 {
		return nil, nil
	}
	var out []action.Cancelled
	err := l.writeAndWait(ctx, func(w *writer) error {
		out = nil
		var changed []notifier.DeliveryID
		for _, id := range ids {
			c, err := w.cancelDelivery(tenant, id, &by)
			if err != nil {
				return fmt.Errorf("cancel %v: %w", id, err)
			}
			if c == nil {
				continue
			}
			out = append(out, *c)
			if c.Ended || c.TooLate || by.Whole {
				changed = append(changed, id)
			}
		}
		return w.addChange(journal.Cancelled(changed, &by))
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (w *writer) cancelDelivery(tenant string, id notifier.DeliveryID, by *notifier.Cancellation) (*action.Cancelled, error) {
	const (
		theirs = `SELECT 1 FROM notification WHERE n = ? AND tenant = ?`
		ended  = `SELECT o.state FROM outcome o CROSS JOIN notification n ON n.n = ` + outcomeParentSQL + ` WHERE o.nid = ? AND o.ordinal = ? AND n.tenant = ?`
		flag   = `UPDATE queue SET cancel = ? WHERE nid = ? AND ordinal = ? AND cancel IN ('', 'gave_up')`
	)
	nid, ch := id.Notification[:], int64(id.Ordinal)
	h, err := w.findQueueRow(id)
	if err != nil {
		return nil, err
	}
	if h == nil {
		r, err := w.queryRow(ended, nid, ch, tenant)
		if err != nil || r == nil {
			return nil, err
		}
		if by.Whole {
			err = w.recordCancellation(id, by)
		}
		return &action.Cancelled{Cancelled: ledger.Cancelled{ID: id, State: notifier.State(r.str(0))}}, err
	}
	if r, err := w.queryRow(theirs, notificationRowNumber(h.d, ch), tenant); err != nil || r == nil {
		return nil, err
	}
	if err := w.scheduleRouteAdvance(h); err != nil {
		return nil, err
	}
	if h.state == statePending || !ledger.MayBeArriving(h.Order, h.state == stateSending) {
		result := &action.Cancelled{Cancelled: ledger.Cancelled{ID: id, State: notifier.StateCancelled}, Ended: true, Maybe: h.Maybe}
		if h.capped && h.state == stateLeased {
			if err := w.eachLeasedUnit(h, result.AddUnused); err != nil {
				return nil, err
			}
		}
		if err := w.endDelivery(h, ledger.ClosedCancel, notifier.StateCancelled, by.Reason); err != nil {
			return nil, err
		}
		return result, w.recordCancellation(id, by)
	}
	late := &action.Cancelled{Cancelled: ledger.Cancelled{ID: id, TooLate: true, State: notifier.StateSending}}
	if n, err := w.exec(flag, string(by.Reason), nid, ch); err != nil || n == 0 {
		return late, err
	}
	return late, w.recordCancellation(id, by)
}

func (w *writer) recordCancellation(id notifier.DeliveryID, by *notifier.Cancellation) error {
	if by.By == "" && by.Why == "" && !by.Whole {
		return nil
	}
	return w.recordAction(id, ledger.EvidenceCancel, notifier.OutcomeUnknown, by.By, by.Why, time.Time{})
}
