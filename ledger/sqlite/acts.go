package sqlite

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/ledger"
)

// act keeps what a person did about a delivery.
func (w *writer) act(id notifier.DeliveryID, kind notifier.EvidenceKind, o notifier.Outcome, by, why string) error {
	const insert = `INSERT INTO evidence (nid, ch, fence, owner, kind, outcome, reason, provider_status, provider_id, started_at, at, person, why)
		VALUES (?, ?, 0, '', ?, ?, '', '', '', 0, ?, ?, ?)`
	_, err := w.exec(insert, id.Notification[:], int64(id.Ordinal), string(kind), o.String(), micros(w.now), by, why)
	if err != nil {
		return fmt.Errorf("record operator action: %w", err)
	}
	return nil
}

// ended is a delivery that a person acts on.
type ended struct {
	ledger.Standing
	d     int64 // 0: it is not finished
	terms int64
}

// standing returns how a tenant's delivery stands, or an *notifier.Error with
// CodeNotFound.
func (w *writer) standing(tenant string, id notifier.DeliveryID) (*ended, error) {
	const (
		find = `SELECT o.d, o.state, o.finished_at, o.maybe + (o.called AND o.outcome IN ('sent', 'unknown')), n.ord, n.expires_at, d.content IS NULL,
				o.reason, o.provider_id, d.terms
			FROM outcome o CROSS JOIN notification n ON n.n = ` + homeOfOutcome + ` CROSS JOIN delivery d ON d.d = o.d
			WHERE o.nid = ? AND o.ch = ? AND n.tenant = ?`
		open = `SELECT 1 FROM queue q CROSS JOIN notification n ON n.n = ` + homeOfQueue + ` WHERE q.nid = ? AND q.ch = ? AND n.tenant = ?`
	)
	nid, ch := id.Notification[:], int64(id.Ordinal)
	r, err := w.first(find, nid, ch, tenant)
	if err != nil {
		return nil, fmt.Errorf("read the outcome of %v: %w", id, err)
	}
	if r != nil {
		s := &ended{d: r.int(0), terms: r.int(9), Standing: ledger.Standing{State: notifier.State(r.str(1)), FinishedAt: r.time(2), Maybe: int(r.int(3)),
			Order: notifier.Order(r.str(4)), ExpiresAt: r.time(5), NoContent: r.int(6) != 0, Reason: notifier.Reason(r.str(7))}}
		return s, w.applyEvidence(&s.Standing, id, r.str(8))
	}
	if r, err = w.first(open, nid, ch, tenant); err != nil {
		return nil, fmt.Errorf("look up %v: %w", id, err)
	}
	if r == nil {
		return nil, ledger.NoSuch("delivery")
	}
	return &ended{}, nil
}

// applyEvidence reads the evidence about a delivery into s.
func (w *writer) applyEvidence(s *ledger.Standing, id notifier.DeliveryID, providerID string) error {
	const find = `SELECT kind, outcome, reason, provider_id, coalesce(nullif(started_at, 0), at) FROM evidence WHERE nid = ? AND ch = ? ORDER BY at`
	var evidence []ledger.Word
	err := w.rows(find, func(r row) error {
		e := ledger.Word{Kind: notifier.EvidenceKind(r.str(0)), Reason: notifier.Reason(r.str(2)), Message: r.str(3), At: r.time(4)}
		err := e.Outcome.UnmarshalText([]byte(r.str(1)))
		evidence = append(evidence, e)
		return err
	}, id.Notification[:], int64(id.Ordinal))
	if err != nil {
		return fmt.Errorf("read the receipts, lookups and other evidence for %v: %w", id, err)
	}
	s.ApplyEvidence(providerID, evidence)
	return nil
}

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
	return l.actOn(ctx, ids, func(w *writer, id notifier.DeliveryID) (out action.Result, err error) {
		s, err := w.standing(tenant, id)
		if err != nil {
			return out, err
		}
		if out.Already, err = s.Resolve(&r, w.now); err != nil || out.Already || r.DryRun {
			return out, err
		}
		return out, w.act(id, notifier.EvidencePerson, ledger.Said(r.Sent), r.By, r.Why)
	})
}

// RedriveMany redrives deliveries in one commit. It is meant for the delivery engine.
func (l *Ledger) RedriveMany(ctx context.Context, tenant string, ids []notifier.DeliveryID, r notifier.Redrive) ([]action.Result, error) {
	return l.actOn(ctx, ids, func(w *writer, id notifier.DeliveryID) (action.Result, error) {
		r.ID = id
		return w.redrive(tenant, &r)
	})
}

// actOn calls apply for each delivery in one transaction. apply rejects a delivery by
// returning a *notifier.Error before it writes. Any other error aborts the transaction.
func (l *Ledger) actOn(ctx context.Context, ids []notifier.DeliveryID, apply func(*writer, notifier.DeliveryID) (action.Result, error)) ([]action.Result, error) {
	out := make([]action.Result, len(ids))
	err := l.write(ctx, func(w *writer) (err error) {
		var rejected *notifier.Error
		for i, id := range ids {
			if out[i], err = apply(w, id); errors.As(err, &rejected) {
				out[i].Err = rejected
			} else if err != nil {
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

func (w *writer) redrive(tenant string, r *notifier.Redrive) (out action.Result, err error) {
	// Few notifications have more than a handful of deliveries.
	const (
		made = `SELECT q.ch FROM queue q CROSS JOIN delivery d ON d.d = q.d WHERE q.nid = ? AND q.d < 0 AND d.redrive_of = ?
			UNION ALL SELECT o.ch FROM outcome o CROSS JOIN delivery d ON d.d = o.d WHERE o.nid = ? AND o.d < 0 AND d.redrive_of = ?`
		next = `SELECT max(coalesce((SELECT max(ch) FROM queue WHERE nid = ?), 0), coalesce((SELECT max(ch) FROM outcome WHERE nid = ?), 0)) + 1`
	)
	nid, of := r.ID.Notification[:], int64(r.ID.Ordinal)
	s, err := w.standing(tenant, r.ID)
	if err != nil {
		return out, err
	}
	out.Maybe = s.Maybe
	before, err := w.first(made, nid, of, nid, of)
	if err != nil {
		return out, fmt.Errorf("check for an earlier redrive of %v: %w", r.ID, err)
	}
	if before != nil {
		out.ID, out.Already = deliveryID(nid, before.int(0)), true
		return out, nil
	}
	expires, err := s.Redrive(r, w.now)
	if err == nil {
		err = w.checkRouteRedrive(r.ID.Notification, s)
	}
	if err != nil || r.DryRun {
		return out, err
	}
	last, err := w.first(next, nid, nid)
	if err != nil {
		return out, fmt.Errorf("assign a number to the new delivery: %w", err)
	}
	ch := last.int(0)
	if ch > math.MaxUint16 {
		return out, fmt.Errorf("redrive %v: the notification has reached the limit of %d deliveries", r.ID, ch)
	}
	out.ID = deliveryID(nid, ch)
	if out.Lane, err = w.repeat(s, r.ID, ch, orNever(expires)); err != nil {
		return out, err
	}
	return out, w.act(r.ID, notifier.EvidenceRedrive, notifier.OutcomeUnknown, r.By, r.Why)
}

// repeat stores the new delivery, which differs from the old one in nothing that
// is sent, and queues it as due.
func (w *writer) repeat(s *ended, of notifier.DeliveryID, ch, expires int64) (notifier.Lane, error) {
	const (
		fact = `INSERT INTO delivery (d, lane, terms, caps, address, content, collapse_id, effect_key, send_at, redrive_of)
			SELECT ?, lane, terms, caps, address, content, collapse_id, effect_key, ?, ? FROM delivery WHERE d = ?`
		queue = `INSERT INTO queue (nid, ch, d, lane, ord, capped, state, reason, timed, fence, owner, ended, leased_at, lease_until,
				due, expires_at, tries, maybe, fails, cancel)
			SELECT ?, ?, d, lane, ?, caps <> '', 'pending', 'due', 0, 0, '', '', 0, 0, ?, ?, 0, 0, 0, '' FROM delivery WHERE d = ?`
		lane = `SELECT l.id, l.channel, l.account, l.priority FROM delivery d CROSS JOIN lane l ON l.id = d.lane WHERE d.d = ?`
	)
	now, d := micros(w.now), redrivenRow(home(s.d, int64(of.Ordinal)), ch)
	if n, err := w.exec(fact, d, now, int64(of.Ordinal), s.d); err != nil || n != 1 {
		return notifier.Lane{}, fmt.Errorf("store the new delivery: %w", orMissing(err))
	}
	if n, err := w.exec(queue, of.Notification[:], ch, string(s.Order), now, expires, d); err != nil || n != 1 {
		return notifier.Lane{}, fmt.Errorf("queue the new delivery: %w", orMissing(err))
	}
	r, err := w.first(lane, d)
	if err != nil || r == nil {
		return notifier.Lane{}, fmt.Errorf("find the delivery's queue: %w", orMissing(err))
	}
	w.moved[queueGroup{r.int(0), notifier.StatePending, notifier.ReasonDue}]++
	return notifier.Lane{Channel: notifier.Channel(r.str(1)), Account: r.str(2), Priority: notifier.Priority(r.str(3))}, nil
}
