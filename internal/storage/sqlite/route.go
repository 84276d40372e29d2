package sqlite

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/flow"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
	"github.com/notifier/notifier/internal/storage/waitreason"
)

// routesToAdvanceSQL finds the accounts that routes are queued for with one index lookup each.
const routesToAdvanceSQL = `WITH RECURSIVE account (name) AS (SELECT min(queued_for) FROM route WHERE queued_for IS NOT NULL
		UNION ALL SELECT (SELECT min(queued_for) FROM route WHERE queued_for > name) FROM account WHERE name IS NOT NULL)
	SELECT * FROM (SELECT nid FROM route WHERE priority = 'high' AND due <= ?1 ORDER BY due LIMIT ?2 + 0)
	UNION ALL SELECT * FROM (SELECT nid FROM route WHERE priority = 'normal' AND due <= ?1 ORDER BY due LIMIT ?2 + 0)
	UNION ALL SELECT * FROM (SELECT nid FROM route WHERE priority = 'bulk' AND due <= ?1 ORDER BY due LIMIT ?2 + 0)
	UNION ALL SELECT nid FROM account CROSS JOIN route ON queued_for = name
		WHERE ?3 <> 'null' AND name NOT IN (SELECT value FROM json_each(?3)) AND due > ?1
	LIMIT ?2 + 0`

// RoutesToAdvance returns up to limit routes that are due, and then those that are queued for an account that is not in
// working, unless that is nil. It is meant for the delivery engine.
func (l *Ledger) RoutesToAdvance(ctx context.Context, working []string, limit int) (ids []notifier.ID, err error) {
	accounts, _ := json.Marshal(working) // strings always encode
	return queryAll(ctx, preparedReads{l}, "find due routes", routesToAdvanceSQL, func(id *notifier.ID, scan func(...any) error) error {
		var nid []byte
		err := scan(&nid)
		*id = idFromBytes(nid)
		return err
	}, toMicros(l.now()), max(limit, 0), string(accounts))
}

// AdvanceRoutes applies the routing rules to several notifications, in one commit.
func (l *Ledger) AdvanceRoutes(ctx context.Context, ids []notifier.ID, o route.Options) (result route.Result, err error) {
	err = l.writeAndWait(ctx, func(w *writer) error {
		result = route.Result{}
		for _, id := range ids {
			if err := w.advanceRoute(id, o, &result); err != nil {
				return fmt.Errorf("advance the route of %v: %w", id, err)
			}
		}
		return nil
	})
	if err != nil {
		return route.Result{}, err
	}
	return result, nil
}

func (w *writer) advanceRoute(id notifier.ID, o route.Options, result *route.Result) error {
	n, err := w.loadNotification(id)
	if err != nil || n.Position.Hop == 0 && !o.Reopen {
		return err
	}
	if err := w.loadFailures(n); err != nil {
		return err
	}
	if err := n.Advance(w.now, o, w.suppressionCause); err != nil {
		return err
	}
	result.Add(&n.Plan)
	return w.storePlan(n, "")
}

// suppressionCause implements route.FindSuppression.
func (w *writer) suppressionCause(d *route.Delivery) (notifier.SuppressionCause, error) {
	const find = `SELECT n.recipient, d.address FROM queue q CROSS JOIN delivery d ON d.d = q.d
		CROSS JOIN notification n ON n.n = ` + queueParentSQL + ` WHERE q.nid = ? AND q.ordinal = ?`
	r, err := w.queryRow(find, d.ID.Notification[:], int64(d.ID.Ordinal))
	if err != nil || r == nil {
		return "", errOrMissing(err)
	}
	probe := ledger.Leased{Delivery: d.Delivery}
	probe.Recipient, probe.Address = r.str(0), addressOrZero(r.str(1))
	err = w.markSuppressed(&probe, ledger.RecipientEntry(d.Tenant, probe.Recipient), ledger.AddressEntry(d.Tenant, probe.Address.Value))
	return probe.Cause, err
}

// loaded is a notification with the database rows of its deliveries, indexed by delivery ordinal.
type loaded struct {
	route.Notification
	// rows holds each delivery's row number, and queued its queue row if it is unfinished.
	rows   []int64
	queued []*queueRow
}

// loadNotification reads a notification as input for package route. If the notification does not exist, the result has
// no deliveries.
func (w *writer) loadNotification(id notifier.ID) (*loaded, error) {
	const (
		position = `SELECT hop, deadline, due, priority, coalesce(queued_for, '') FROM route WHERE nid = ?`
		columns  = `SELECT q.ordinal, q.d, d.terms, d.effect_key, d.send_at, d.redrive_of + 1, l.channel, l.account, l.priority, n.tenant, n.type, n.send_order,
			n.expires_at, d.content IS NULL, `
		joins = ` q CROSS JOIN delivery d ON d.d = q.d CROSS JOIN lane l ON l.id = d.lane CROSS JOIN notification n ON n.n = ` + queueParentSQL + ` WHERE q.nid = ?`
		list  = columns + `q.due, q.expires_at, 'pending', q.reason, '', '', 0, 0, 0, 0, '', 0 FROM queue` + joins + ` UNION ALL ` + columns + `0, 0, q.state, q.reason,
			q.cause, q.provider_id, q.finished_at, q.maybe + (q.called AND q.outcome IN ` + ledger.MayHaveArrivedSQL + `),
			q.maybe > 0 OR q.called AND q.outcome = 'unknown', q.called AND q.outcome IN ('rejected', 'invalid_address') OR
			q.tries > 0 AND EXISTS (SELECT 1 FROM attempt a WHERE a.nid = q.nid AND a.ordinal = q.ordinal AND a.outcome = 'rejected'),
			iif(q.called, q.owner, ''), q.called AND q.outcome = 'not_sent' FROM outcome` + joins + ` ORDER BY 1`
	)
	n := &loaded{Notification: route.Notification{ID: id}}
	at, err := w.queryRow(position, id[:])
	if err != nil {
		return nil, err
	}
	if at != nil {
		n.Position = route.Position{Hop: int(at.int(0)), Deadline: at.time(1), Due: at.time(2), Priority: notifier.Priority(at.str(3)), QueuedFor: at.str(4)}
	}
	evidence, err := w.readEvidence(id)
	if err != nil {
		return nil, err
	}
	var deliveries []*route.Delivery
	var terms []int64
	var providerIDs []string
	err = w.forEachRow(list, func(r row) error {
		d := &route.Delivery{NoContent: r.int(13) != 0, Due: r.time(14), Delivery: notifier.Delivery{
			ID: deliveryID(id[:], r.int(0)), EffectKey: r.str(3), SendAt: r.time(4),
			Lane:   flow.Base(notifier.Lane{Channel: notifier.Channel(r.str(6)), Account: r.str(7), Priority: notifier.Priority(r.str(8))}),
			Tenant: r.str(9), Type: r.str(10), Order: notifier.Order(r.str(11)), ExpiresAt: r.time(15),
		}}
		d.RedriveOf, n.ExpiresAt = originalDeliveryID(d.ID, r.int(5)), r.time(12)
		d.HasUnknown = r.int(22) != 0
		d.HasRejected = r.int(23) != 0
		d.Unsent = r.int(25) != 0
		d.View = notifier.DeliveryState{State: notifier.State(r.str(16)), Reason: notifier.Reason(r.str(17)),
			Cause: notifier.SuppressionCause(r.str(18)), EndedAt: r.time(20), PossibleEffects: int(r.int(21))}
		evidence[d.ID.Ordinal] = ledger.ApplicableEvidence(d.Lane.Channel, d.View.State, r.str(19), ledger.Owner(r.str(24)), evidence[d.ID.Ordinal])
		deliveries, n.rows, terms, providerIDs = append(deliveries, d), append(n.rows, r.int(1)), append(terms, r.int(2)), append(providerIDs, r.str(19))
		return nil
	}, id[:], id[:])
	if err != nil {
		return nil, err
	}
	n.queued = make([]*queueRow, len(deliveries))
	for i, d := range deliveries {
		if d.Terms, err = w.termsByID(terms[i], ""); err != nil {
			return nil, err
		}
		if !d.View.State.Finished() {
			h, err := w.findQueueRow(d.ID)
			if err != nil || h == nil {
				return nil, errOrMissing(err)
			}
			n.queued[i] = h
			d.SetQueued(&h.Course, h.fence, h.state != statePending, h.state == stateSending)
		}
		n.Add(d, providerIDs[i], evidence[d.ID.Ordinal])
	}
	return n, nil
}

// loadFailures sets the Failures of the deliveries that need them.
func (w *writer) loadFailures(n *loaded) error {
	const find = `SELECT ordinal, fence, owner, finished_at FROM attempt WHERE nid = ? AND ` + route.FailureSQL + ` ORDER BY ordinal, fence`
	if !slices.ContainsFunc(n.Deliveries, (*route.Delivery).NeedsFailures) {
		return nil
	}
	return w.forEachRow(find, func(r row) error {
		d := n.Deliveries[r.int(0)]
		d.Failures = append(d.Failures, route.Failure{Fence: r.int(1), Owner: ledger.Owner(r.str(2)), At: r.time(3)})
		return nil
	}, n.ID[:])
}

// readEvidence returns the evidence about a notification's deliveries by ordinal, oldest first.
func (w *writer) readEvidence(id notifier.ID) (map[uint16][]ledger.EvidenceSummary, error) {
	const find = `SELECT ordinal, kind, outcome, reason, provider_id, coalesce(nullif(started_at, 0), at), person, owner, expires_at FROM evidence WHERE nid = ? ORDER BY at`
	evidence := map[uint16][]ledger.EvidenceSummary{}
	err := w.forEachRow(find, func(r row) error {
		e := ledger.EvidenceSummary{Kind: ledger.EvidenceKind(r.str(1)), Reason: notifier.Reason(r.str(3)), Message: r.str(4), At: r.time(5), By: r.str(6), Owner: ledger.Owner(r.str(7)),
			ExpiresAt: r.time(8)}
		err := e.Outcome.UnmarshalText([]byte(r.str(2)))
		evidence[uint16(r.int(0))] = append(evidence[uint16(r.int(0))], e)
		return err
	}, id[:])
	if err != nil {
		return nil, fmt.Errorf("read the evidence about %v: %w", id, err)
	}
	return evidence, nil
}

// storePlan writes the planned changes, except resolutions. why is stored with each redrive.
func (w *writer) storePlan(n *loaded, why string) error {
	const flag = `UPDATE queue SET cancel = 'gave_up' WHERE nid = ? AND ordinal = ?`
	for _, lost := range n.Plan.LostSends {
		if err := w.recordLostAttempt(n.queued[lost.ID.Ordinal], lost.Attempt); err != nil {
			return err
		}
	}
	for _, e := range n.Plan.End {
		if err := w.endDelivery(n.queued[e.ID.Ordinal], ledger.ClosedCancel, e.State, e.Reason); err != nil {
			return err
		}
	}
	for _, d := range n.Plan.Flag {
		if _, err := w.exec(flag, n.ID[:], int64(d.ID.Ordinal)); err != nil {
			return err
		}
	}
	for _, d := range n.Plan.Start {
		if err := w.requeueDelivery(n.queued[d.ID.Ordinal], "", d.View.Reason, toMicros(d.Due)); err != nil {
			return err
		}
	}
	for _, d := range n.Plan.Create {
		if err := w.storeRedrive(d, n.rows[d.RedriveOf.Ordinal], why); err != nil {
			return err
		}
	}
	if !n.Plan.Moved {
		return nil
	}
	return w.storeRoute(n.ID, n.Position)
}

// recordLostAttempt adds the attempt of a route.LostSend to a delivery that is about to end.
func (w *writer) recordLostAttempt(h *queueRow, a ledger.Attempt) error {
	const raiseFence = `UPDATE queue SET fence = ? WHERE nid = ? AND ordinal = ?`
	maybe := ledger.MayHaveArrived(a.Outcome)
	h.fence++
	if maybe {
		h.Maybe++
	}
	if _, err := w.exec(raiseFence, h.fence, h.id.Notification[:], int64(h.id.Ordinal)); err != nil {
		return err
	}
	return w.recordAttempt(h, ledger.EndedLapsed, a, maybe)
}

// storeRedrive stores and queues d as a copy of the delivery in row original.
func (w *writer) storeRedrive(d *route.Delivery, original int64, why string) error {
	const (
		insert = `INSERT INTO delivery (d, lane, terms, caps, address, content, dictionary, collapse_id, effect_key, send_at, redrive_of)
			SELECT ?, lane, ?, caps, address, content, dictionary, collapse_id, effect_key, ?, ? FROM delivery WHERE d = ?`
		queue = `INSERT INTO queue (nid, ordinal, d, lane, send_order, capped, state, reason, timed, fence, owner, ended, leased_at, lease_until,
				due, expires_at, tries, maybe, fails, cancel)
			SELECT ?, ?, d, lane, ?, caps <> '', 'pending', ?, ?, 0, '', '', 0, 0, ?, ?, 0, 0, 0, '' FROM delivery WHERE d = ?`
	)
	ch, of, reason := int64(d.ID.Ordinal), int64(d.RedriveOf.Ordinal), d.View.Reason
	row := redriveRowNumber(notificationRowNumber(original, of), ch)
	terms, err := w.findOrCreateTermsID(d.Terms)
	if err != nil {
		return err
	}
	if n, err := w.exec(insert, row, terms, toMicros(d.SendAt), of, original); err != nil || n != 1 {
		return fmt.Errorf("store the new delivery: %w", errOrMissing(err))
	}
	n, err := w.exec(queue, d.ID.Notification[:], ch, string(d.Order), string(reason), waitreason.Timed.Has(reason), toMicros(d.Due), toMicrosOrNever(d.ExpiresAt), row)
	if err != nil || n != 1 {
		return fmt.Errorf("queue the new delivery: %w", errOrMissing(err))
	}
	lane, err := w.queryRow(`SELECT lane FROM delivery WHERE d = ?`, row)
	if err != nil || lane == nil {
		return fmt.Errorf("find the delivery's queue: %w", errOrMissing(err))
	}
	w.moved[queueGroup{lane.int(0), notifier.StatePending, reason}]++
	return w.recordAction(d.RedriveOf, ledger.EvidenceRedrive, notifier.OutcomeUnknown, d.By, why, d.RouteExpiry())
}

func (w *writer) storeRoute(id notifier.ID, at route.Position) (err error) {
	const (
		store  = `INSERT OR REPLACE INTO route (nid, hop, deadline, due, priority, queued_for) VALUES (?, ?, ?, ?, ?, nullif(?, ''))`
		remove = `DELETE FROM route WHERE nid = ?`
	)
	if at.Hop == 0 {
		_, err = w.exec(remove, id[:])
	} else {
		_, err = w.exec(store, id[:], int64(at.Hop), toMicros(at.Deadline), toMicros(at.Due), string(at.Priority), at.QueuedFor)
	}
	return err
}

// scheduleRouteAdvance schedules the delivery's fallback route, if it has one, to be advanced now.
func (w *writer) scheduleRouteAdvance(h *queueRow) error {
	t, err := w.termsByID(h.terms, "")
	if err != nil || t.Hop == 0 {
		return err
	}
	return w.wakeRoute(h.id.Notification, 0)
}

// wakeRoute makes a notification's route due after the given delay at the latest.
func (w *writer) wakeRoute(id notifier.ID, after time.Duration) error {
	const wake = `UPDATE route SET due = min(due, ?) WHERE nid = ?`
	_, err := w.exec(wake, toMicros(w.now.Add(after)), id[:])
	return err
}
