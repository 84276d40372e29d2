package sqlite

import (
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/waitreason"
)

// queueRow is a queue row, with the columns needed to end or requeue it.
type queueRow struct {
	ledger.Course
	id       notifier.DeliveryID
	d        int64
	lane     int64
	capped   bool
	state    string
	fence    int64
	owner    string
	ended    string
	reason   notifier.Reason
	leasedAt int64
	terms    int64
}

const queueRowColumns = `q.nid, q.ordinal, q.d, q.lane, q.send_order, q.capped, q.state, q.fence, q.owner, q.ended, q.leased_at,
	q.tries, q.maybe, q.fails, q.cancel, d.terms, q.reason`

func scanQueueRow(r row) queueRow {
	return queueRow{
		id: deliveryID(r.bytes(0), r.int(1)), d: r.int(2), lane: r.int(3), capped: r.int(5) != 0,
		state: r.str(6), fence: r.int(7), owner: r.str(8), ended: r.str(9), leasedAt: r.int(10), terms: r.int(15), reason: notifier.Reason(r.str(16)),
		Course: ledger.Course{Order: notifier.Order(r.str(4)), Tries: int(r.int(11)), Maybe: int(r.int(12)), Fails: int(r.int(13)), Cancel: notifier.Reason(r.str(14))},
	}
}

// findQueueRow returns a delivery's queue row, or nil if the delivery is finished or does not exist.
func (w *writer) findQueueRow(id notifier.DeliveryID) (*queueRow, error) {
	const find = `SELECT ` + queueRowColumns + ` FROM queue q CROSS JOIN delivery d ON d.d = q.d WHERE q.nid = ? AND q.ordinal = ?`
	r, err := w.queryRow(find, id.Notification[:], int64(id.Ordinal))
	if err != nil || r == nil {
		return nil, err
	}
	h := scanQueueRow(r)
	return &h, nil
}

// endDelivery replaces a queue row with an outcome that involved no provider call.
func (w *writer) endDelivery(h *queueRow, closed string, state notifier.State, reason notifier.Reason) error {
	const insert = `INSERT OR ROLLBACK INTO outcome (nid, ordinal, d, send_order, state, reason, fence, permit_fence, owner, closed, tries, maybe,
			finished_at, called, outcome, attempt_reason, provider_status, provider_id, started_at, unit)
		SELECT nid, ordinal, d, send_order, ?, ?, fence, permit_fence, owner, ?, ?, ?, ?, 0, '', '', '', '', 0, 0
		FROM queue WHERE nid = ? AND ordinal = ?`
	n, err := w.exec(insert, string(state), string(reason), closed, int64(h.Tries), int64(h.Maybe), toMicros(w.now),
		h.id.Notification[:], int64(h.id.Ordinal))
	if err != nil || n != 1 {
		return fmt.Errorf("write the outcome: %w", errOrMissing(err))
	}
	return w.deleteQueueRow(h.id, queueGroup{h.lane, apiState(h.state), h.reason})
}

// recordAttempt records an attempt that did not finish the delivery. maybe is true if the message may have arrived.
// h.Maybe, which must already count this attempt, identifies the attempt's unit in frequency caps.
func (w *writer) recordAttempt(h *queueRow, ended string, a ledger.Attempt, maybe bool) error {
	const insert = `INSERT INTO attempt (nid, ordinal, fence, owner, ended, outcome, reason, maybe, provider_status, provider_id,
		started_at, finished_at, d, unit, spent_at) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`
	var spentAt any
	if maybe && h.capped {
		spentAt = h.leasedAt
		if !a.StartedAt.IsZero() {
			spentAt = toMicros(a.StartedAt)
		}
	}
	_, err := w.exec(insert, h.id.Notification[:], int64(h.id.Ordinal), h.fence, h.owner, ended, a.Outcome.String(), string(a.Reason), maybe,
		a.ProviderStatus, a.ProviderID, toMicros(a.StartedAt), toMicros(w.now), h.d, int64(h.Maybe), spentAt)
	if err != nil {
		return fmt.Errorf("record the attempt: %w", err)
	}
	return nil
}

// requeueDelivery makes a delivery pending. It keeps the fence and owner, so that a retried Return is recognized.
func (w *writer) requeueDelivery(h *queueRow, ended string, reason notifier.Reason, due int64) error {
	const back = `UPDATE queue SET state = 'pending', reason = ?, timed = ?, permit_fence = NULL, ended = ?, due = ?, tries = ?, maybe = ?, fails = ?
		WHERE nid = ? AND ordinal = ?`
	n, err := w.exec(back, string(reason), waitreason.Timed.Has(reason), ended, due, int64(h.Tries), int64(h.Maybe), int64(h.Fails),
		h.id.Notification[:], int64(h.id.Ordinal))
	if err != nil || n != 1 {
		return fmt.Errorf("requeue: %w", errOrMissing(err))
	}
	delete(w.leases, h.id)
	w.moved[queueGroup{h.lane, apiState(h.state), h.reason}]--
	w.moved[queueGroup{h.lane, notifier.StatePending, reason}]++
	return nil
}
