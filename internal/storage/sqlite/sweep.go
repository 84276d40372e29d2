package sqlite

import (
	"context"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// Sweep recovers up to limit expired leases and permits; see
// [ledger.Course.Lapse].
func (l *Ledger) Sweep(ctx context.Context, limit int, all bool) ([]ledger.Swept, error) {
	const lapsed = `SELECT ` + sweptColumns + `
		FROM queue q INDEXED BY queue_open CROSS JOIN delivery d ON d.d = q.d CROSS JOIN notification n ON n.n = ` + queueParentSQL + `
		WHERE ` + isOpen + ` AND q.lease_until <= ? ORDER BY q.lease_until LIMIT ?`
	return l.sweepRows(ctx, "sweep", lapsed, all, limit, (*writer).recoverLease)
}

// Housekeeping returns the periodic jobs that keep the ledger working. The delivery engine runs them.
func (l *Ledger) Housekeeping() []job.Job {
	deleteKeys := func(ctx context.Context) (bool, error) {
		return writeValue(ctx, l, "trim idempotency keys", (*writer).deleteExpiredKeys)
	}
	return []job.Job{
		{Name: job.PauseRelease, Interval: time.Second, Critical: true, Run: job.SingleBatch(l.releasePaused)},
		{Name: job.KeyDeletion, Interval: time.Second, Paced: true, Run: deleteKeys},
		{Name: job.Indexing, Interval: time.Second, Run: job.SingleBatch(l.flushDirectory)},
		{Name: job.SecretErasure, Interval: ledger.SecretInterval, Paced: true, Run: l.eraseSecrets},
		{Name: job.DictionaryDeletion, Interval: time.Hour, Paced: true, Run: l.deleteUnusedDictionaries},
		{Name: "deletion of replaced ledgers", Interval: time.Hour, Run: job.SingleBatch(l.deleteReplacedLedgers)},
	}
}

// Expire ends up to limit waiting deliveries whose expiry has passed.
func (l *Ledger) Expire(ctx context.Context, limit int) ([]ledger.Swept, error) {
	const expired = `SELECT ` + sweptColumns + `
		FROM queue q INDEXED BY queue_expires CROSS JOIN delivery d ON d.d = q.d CROSS JOIN notification n ON n.n = ` + queueParentSQL + `
		WHERE q.state = 'pending' AND q.expires_at <= ? ORDER BY q.expires_at LIMIT ?`
	return l.sweepRows(ctx, "expire", expired, false, limit, (*writer).expireDelivery)
}

// sweptColumns are the columns that sweepRows scans.
const sweptColumns = queueRowColumns + `, n.tenant, n.type, d.effect_key, d.redrive_of + 1,
	CASE WHEN q.due >= q.expires_at THEN q.reason ELSE '' END, d.address`

// sweepFunc decides a swept row's new state and writes it.
type sweepFunc func(w *writer, h *queueRow, t *notifier.Terms) (notifier.State, notifier.Reason, error)

// sweepRows runs query and calls the sweepFunc on each queue row that it returns, in one transaction. The query's
// arguments are the current time, or never if all is set, and the limit.
func (l *Ledger) sweepRows(ctx context.Context, verb, query string, all bool, limit int, one sweepFunc) ([]ledger.Swept, error) {
	if limit <= 0 {
		return nil, nil
	}
	return writeValue(ctx, l, verb, func(w *writer) (out []ledger.Swept, err error) {
		var rows []queueRow
		before := toMicros(w.now)
		if all {
			before = never
		}
		err = w.forEachRow(query, func(r row) error {
			h := scanQueueRow(r)
			s := ledger.Swept{Tenant: r.str(17), Type: r.str(18), EffectKey: r.str(19), RedriveOf: originalDeliveryID(h.id, r.int(20))}
			if h.state == statePending {
				s.Expiry = ledger.Expiry{WaitReason: notifier.Reason(r.str(21)), Tries: h.Tries, Fails: h.Fails, Address: addressOrZero(r.str(22)).Value}
			}
			rows = append(rows, h)
			out = append(out, s)
			return nil
		}, before, int64(limit))
		if err != nil {
			return nil, err
		}
		for i := range rows {
			if err := w.sweepRow(&out[i], &rows[i], one); err != nil {
				return nil, fmt.Errorf("close %v: %w", rows[i].id, err)
			}
		}
		return out, nil
	})
}

func (w *writer) sweepRow(s *ledger.Swept, h *queueRow, one sweepFunc) error {
	t, err := w.termsByID(h.terms, "")
	if err != nil {
		return err
	}
	if s.State, s.Reason, err = one(w, h, &t); err != nil {
		return err
	}
	if s.Lane, err = w.laneByID(h.lane); err != nil {
		return err
	}
	s.ID, s.Order, s.Fence, s.Tombstone, s.Hop = h.id, h.Order, h.fence, t.Tombstone, t.Hop
	s.Maybe, s.Repeats = h.Maybe, s.State == notifier.StatePending && h.Maybe > 0
	return w.scheduleRouteAdvance(h)
}

func (w *writer) recoverLease(h *queueRow, t *notifier.Terms) (notifier.State, notifier.Reason, error) {
	if h.NeedsLapses(t) {
		if err := w.readLapses(h, t); err != nil {
			return "", "", err
		}
	}
	l := h.Lapse(h.state == stateSending, t)
	if err := w.recordAttempt(h, ledger.EndedLapsed, l.Attempt, l.Maybe); err != nil {
		return "", "", err
	}
	if l.State == notifier.StatePending {
		return l.State, l.Reason, w.requeueDelivery(h, ledger.EndedLapsed, l.Reason, toMicros(w.now.Add(l.After)))
	}
	return l.State, l.Reason, w.endDelivery(h, ledger.ClosedSweep, l.State, l.Reason)
}

// readLapses sets h.Lapses and h.TimeLeft.
func (w *writer) readLapses(h *queueRow, t *notifier.Terms) error {
	const read = `SELECT (SELECT count(*) FROM attempt WHERE nid = ? AND ordinal = ? AND ended = 'lapsed'), expires_at FROM queue WHERE d = ?`
	r, err := w.queryRow(read, h.id.Notification[:], int64(h.id.Ordinal), h.d)
	if err != nil || r == nil {
		return err
	}
	h.Lapses = int(r.int(0))
	h.TimeLeft = t.Quiet.Deadline(fromMicros(r.int(1))).Sub(w.now)
	return nil
}

func (w *writer) expireDelivery(h *queueRow, t *notifier.Terms) (notifier.State, notifier.Reason, error) {
	state, reason := h.Expire(t)
	if h.Maybe > 0 {
		evidence, err := w.readEvidence(h.id.Notification)
		if err != nil {
			return "", "", err
		}
		if route.Accepted(evidence[h.id.Ordinal]) {
			state, reason = notifier.StateSent, notifier.ReasonNone
		}
	}
	return state, reason, w.endDelivery(h, ledger.ClosedExpire, state, reason)
}
