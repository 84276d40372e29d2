package sqlite

import (
	"cmp"
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/feed"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// RegisterFeeds starts or continues the event feeds of tenants. Changes are captured from the
// first call until the ledger is closed.
func (l *Ledger) RegisterFeeds(ctx context.Context, tenants []string) error {
	const (
		triggers = `CREATE TEMP TRIGGER IF NOT EXISTS capture_outcome AFTER INSERT ON main.outcome BEGIN
				INSERT INTO event_inbox (nid, ordinal, at) VALUES (new.nid, new.ordinal, new.finished_at); END;
			CREATE TEMP TRIGGER IF NOT EXISTS capture_evidence AFTER INSERT ON main.evidence BEGIN
				INSERT INTO event_inbox (nid, ordinal, at) VALUES (new.nid, new.ordinal, new.at); END`
		register = `INSERT INTO event_feed (tenant, active_until) VALUES (?, ?) ON CONFLICT DO UPDATE SET active_until = excluded.active_until`
	)
	return l.write(ctx, "register event feeds", func(w *writer) error {
		for _, tenant := range tenants {
			if _, err := w.exec(register, tenant, toMicros(w.now.Add(feed.Retention))); err != nil {
				return err
			}
		}
		return w.execScript(triggers)
	})
}

// PublishEvents turns up to limit captured delivery changes, and as many unsubscribes, into events. It returns the
// number consumed.
func (l *Ledger) PublishEvents(ctx context.Context, limit int) (consumed int, err error) {
	const (
		inbox   = `SELECT * FROM event_inbox ORDER BY id LIMIT ?`
		consume = `DELETE FROM event_inbox WHERE id IN (SELECT id FROM event_inbox ORDER BY id LIMIT ?)`
	)
	return writeValue(ctx, l, "publish events", func(w *writer) (int, error) {
		changes, err := w.readChanges(inbox, int64(limit))
		if err != nil {
			return 0, err
		}
		if _, err := w.appendEvents(changes); err != nil {
			return 0, err
		}
		deleted, err := w.exec(consume, int64(limit))
		if err != nil {
			return 0, err
		}
		unsubscribes, err := w.publishUnsubscribes(limit)
		return int(deleted) + unsubscribes, err
	})
}

// appendEvents stores and returns the events for changes.
func (w *writer) appendEvents(changes []feed.Change) ([]feed.Change, error) {
	const (
		insert = `INSERT INTO event (tenant, seq, tag, at, published_at, nid, ordinal, type, channel, account, state, reason, complaint)
			VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`
		advance = `UPDATE event_feed SET head = ? WHERE tenant = ?`
	)
	events, heads := feed.Number(changes)
	for _, e := range events {
		if _, err := w.exec(insert, e.Tenant, e.Position.Sequence, e.Position.Tag, toMicros(e.At), toMicros(w.now), e.Delivery.Notification[:], int64(e.Delivery.Ordinal),
			e.Type, string(e.Channel), e.Account, string(e.State), string(e.Reason), e.Complaint); err != nil {
			return nil, err
		}
	}
	for tenant, head := range heads {
		if _, err := w.exec(advance, head, tenant); err != nil {
			return nil, err
		}
	}
	return events, nil
}

// scanDeliveryID reads a delivery ID from the first two columns of r.
func scanDeliveryID(r row) notifier.DeliveryID {
	return notifier.DeliveryID{Notification: idFromBytes(r.bytes(0)), Ordinal: uint16(r.int(1))}
}

// readChanges returns the finished deliveries among the rows of source. It skips tenants that have no active feed.
// source is a query with the columns nid, ch and at, and args are its arguments.
func (w *writer) readChanges(source string, args ...any) (changes []feed.Change, err error) {
	var (
		inbox    = ` FROM (SELECT nid, ordinal, max(at) AS at FROM (` + source + `) GROUP BY nid, ordinal) s`
		evidence = `SELECT s.nid, s.ordinal, e.kind, e.outcome, e.reason, e.provider_id, e.started_at, e.at, e.owner` + inbox + `
			CROSS JOIN evidence e ON e.nid = s.nid AND e.ordinal = s.ordinal WHERE e.kind <> 'lookup_none' ORDER BY e.at`
		outcomes = `SELECT s.nid, s.ordinal, s.at, n.tenant, n.type, l.channel, l.account, o.state, o.reason, o.provider_id, f.head, e.state, e.reason, e.complaint,
				CASE WHEN o.called THEN o.owner ELSE (SELECT owner FROM attempt WHERE nid = s.nid AND ordinal = s.ordinal AND maybe ORDER BY fence DESC LIMIT 1) END, o.called` + inbox + `
			CROSS JOIN outcome o ON o.nid = s.nid AND o.ordinal = s.ordinal CROSS JOIN notification n ON n.n = ` + outcomeParentSQL + `
			CROSS JOIN event_feed f ON f.tenant = n.tenant AND f.active_until > ?
			CROSS JOIN delivery d ON d.d = o.d CROSS JOIN lane l ON l.id = d.lane
			LEFT JOIN event e ON e.tenant = n.tenant AND e.seq = (SELECT max(seq) FROM event WHERE nid = s.nid AND ordinal = s.ordinal)
			ORDER BY s.at`
	)
	summaries := map[notifier.DeliveryID][]ledger.EvidenceSummary{}
	err = w.forEachRow(evidence, func(r row) error {
		summary := ledger.EvidenceSummary{Kind: ledger.EvidenceKind(r.str(2)), Reason: notifier.Reason(r.str(4)), Message: r.str(5),
			At: fromMicros(cmp.Or(r.int(6), r.int(7))), Owner: ledger.Owner(r.str(8))}
		err := summary.Outcome.UnmarshalText([]byte(r.str(3)))
		summaries[scanDeliveryID(r)] = append(summaries[scanDeliveryID(r)], summary)
		return err
	}, args...)
	if err != nil {
		return nil, err
	}
	err = w.forEachRow(outcomes, func(r row) error {
		changes = append(changes, feed.Change{
			Delivery: scanDeliveryID(r), At: r.time(2), Tenant: r.str(3), Type: r.str(4), Channel: notifier.Channel(r.str(5)), Account: r.str(6),
			Result:     feed.Result{State: notifier.State(r.str(7)), Reason: notifier.Reason(r.str(8))},
			ProviderID: r.str(9), Evidence: summaries[scanDeliveryID(r)], Head: r.int(10), Caller: ledger.Owner(r.str(14)), Called: r.int(15) != 0,
			Previous: feed.Result{State: notifier.State(r.str(11)), Reason: notifier.Reason(r.str(12)), Complaint: r.int(13) != 0},
		})
		return nil
	}, append(args, toMicros(w.now))...)
	return changes, err
}

// TrimEvents deletes up to limit expired events per tenant, and returns their number.
func (l *Ledger) TrimEvents(ctx context.Context, limit int) (deleted int, err error) {
	const (
		find = `SELECT e.tenant, e.seq, e.tag FROM event_feed f CROSS JOIN event e ON e.tenant = f.tenant AND e.seq = (SELECT max(seq) FROM event
			WHERE tenant = f.tenant AND seq <= f.trimmed + ? AND published_at < ? AND (seq <= f.pushed OR f.lease_until < ?))`
		advance = `UPDATE event_feed SET trimmed = ?, trimmed_tag = ?, pushed = max(pushed, ?) WHERE tenant = ?`
		remove  = `DELETE FROM event WHERE tenant = ? AND seq <= ?`
	)
	return writeValue(ctx, l, "trim events", func(w *writer) (deleted int, err error) {
		cutoff, last := toMicros(w.now.Add(-feed.Retention)), map[string]feed.Position{}
		err = w.forEachRow(find, func(r row) error {
			last[r.str(0)] = feed.Position{Sequence: r.int(1), Tag: r.int(2)}
			return nil
		}, int64(limit), cutoff, cutoff)
		if err != nil {
			return 0, err
		}
		for tenant, p := range last {
			if _, err := w.exec(advance, p.Sequence, p.Tag, p.Sequence, tenant); err != nil {
				return 0, err
			}
			n, err := w.exec(remove, tenant, p.Sequence)
			if err != nil {
				return 0, err
			}
			deleted += int(n)
		}
		return deleted, nil
	})
}
