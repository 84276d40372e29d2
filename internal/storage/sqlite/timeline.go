package sqlite

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/attachment"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/waitreason"
)

// timeline holds the stored rows of one notification.
type timeline struct {
	id notifier.ID
	// idArgument is id as a statement's argument. The scans share it, because the conversion allocates.
	idArgument any
	// number is notification.n.
	number int64
	// notification has no deliveries until show is called. It is nil if the ID was not found.
	notification *notifier.Notification
	hasFiles     bool
	// records and rows describe the deliveries, by ordinal.
	records ledger.Records
	rows    []deliveryRow
}

// deliveryRow links a record to its row in the delivery table.
type deliveryRow struct {
	record *ledger.Record
	// number, lane and terms are delivery.d, lane.id and terms.id.
	number, lane, terms int64
	found, hasContent   bool
	// dictionary is the hash of the content's dictionary, or zero.
	dictionary int64
}

func newTimelines(ids []notifier.ID) []*timeline {
	timelines := make([]*timeline, len(ids))
	for i, id := range ids {
		timelines[i] = &timeline{id: id}
	}
	return timelines
}

func (t *timeline) belongsTo(tenant string) bool {
	return t.notification != nil && t.notification.Tenant == tenant
}

// showTo is like show, but hides the notifications of other tenants.
func (t *timeline) showTo(tenant string) (*notifier.Notification, error) {
	if !t.belongsTo(tenant) {
		return nil, ledger.NoSuch("notification")
	}
	return t.show()
}

// show returns the notification with its deliveries.
func (t *timeline) show() (*notifier.Notification, error) {
	if t.notification == nil {
		return nil, ledger.NoSuch("notification")
	}
	if err := t.records.Show(t.notification); err != nil {
		return nil, fmt.Errorf("read notification %v: %w", t.id, err)
	}
	return t.notification, nil
}

// addRecord returns the record of the delivery with ordinal ch and row number d, and adds it if necessary.
func (t *timeline) addRecord(ch, d int64) (*ledger.Record, error) {
	if ch < 0 || ch > math.MaxUint16 {
		return nil, fmt.Errorf("%v has a delivery at index %d", t.id, ch)
	}
	t.number = notificationRowNumber(d, ch)
	for int64(len(t.records)) <= ch {
		t.records = append(t.records, ledger.Record{})
	}
	return &t.records[ch], nil
}

// timelineReader fills timelines from one snapshot, a table at a time.
type timelineReader struct {
	conn *conn
	now  int64
	// yielder is nil for a single timeline.
	yielder *yielder
	// maxContent is the stored size up to which content is read.
	maxContent int64
}

// read fills timelines, whose IDs must be distinct.
func (r *timelineReader) read(timelines []*timeline) error {
	// Only the tables outcome and queue lead from an ID to a row number. Each delivery is in one of them.
	byID := scanByID(timelines)
	if err := errors.Join(r.readOutcomes(byID), r.readQueued(byID)); err != nil {
		return err
	}
	byID.keys = slices.DeleteFunc(byID.keys, func(t *timeline) bool { return len(t.records) == 0 })
	deliveries, err := r.readNotifications(slices.Clone(byID.keys))
	if err != nil {
		return err
	}
	if err := r.readDeliveries(deliveries); err != nil {
		return err
	}
	byID.keys = slices.DeleteFunc(byID.keys, func(t *timeline) bool { return t.notification == nil })
	return errors.Join(r.readLanesAndTerms(deliveries), r.readAttachmentLists(byID), r.readEvidence(byID), r.readEarlierAttempts(byID))
}

// attemptFromRow decodes the columns 2 to 9 of r. Columns 0 and 1 are nid and ch.
func attemptFromRow(r row) notifier.AttemptView {
	return notifier.AttemptView{
		Fence: r.int(2), Worker: r.str(3), Outcome: r.str(4), Reason: notifier.Reason(r.str(5)), ProviderStatus: r.str(6), ProviderID: r.str(7),
		StartedAt: optionalTimeFromMicros(r.int(8)), FinishedAt: optionalTimeFromMicros(r.int(9)),
	}
}

func (r *timelineReader) readOutcomes(byID scanKeys[*timeline]) error {
	const ends = `SELECT nid, ordinal, fence, owner, outcome, attempt_reason, provider_status, provider_id, started_at, finished_at, state, reason, called, d, cause
		FROM outcome WHERE nid BETWEEN ? AND ? ORDER BY nid, ordinal`
	return byID.forEachRow(r, ends, func(t *timeline, o row) error {
		record, err := t.addRecord(o.int(1), o.int(13))
		if err != nil {
			return err
		}
		record.End = &ledger.End{Attempt: attemptFromRow(o), State: notifier.State(o.str(10)), Reason: notifier.Reason(o.str(11)), Called: o.bool(12),
			Cause: notifier.SuppressionCause(o.str(14))}
		return nil
	})
}

// shownReasonSQL is like waitReason for the row q of queue, but is stale if AdmitAll will find the delivery superseded once it is due.
// Entities are never deleted, so a ledger without one has no versioned delivery. Searching the terms first is much faster
// than parsing them for each row.
var shownReasonSQL = `CASE WHEN timed AND due <= ? THEN 'due' WHEN EXISTS (SELECT 1 FROM entity) AND reason IN ` + waitreason.Timed.SQL() + `
	AND (SELECT ` + termsSQL + ` ->> '$.versioned' FROM delivery v CROSS JOIN terms t ON t.id = v.terms WHERE v.d = q.d AND instr(t.json, '"versioned"'))
	AND NOT EXISTS (SELECT 1 FROM entity e WHERE e.nid = q.nid) THEN 'stale' ELSE reason END`

func (r *timelineReader) readQueued(byID scanKeys[*timeline]) error {
	open := `SELECT nid, ordinal, d, fence, owner, state, ` + shownReasonSQL + `, due, leased_at FROM queue q WHERE nid BETWEEN ? AND ? ORDER BY nid, ordinal`
	return byID.forEachRow(r, open, func(t *timeline, q row) error {
		record, err := t.addRecord(q.int(1), q.int(2))
		if err != nil {
			return err
		}
		state := q.str(5)
		if state == statePending {
			record.Wait = &ledger.Wait{Reason: notifier.Reason(q.str(6)), Due: optionalTimeFromMicros(q.int(7))}
			return nil
		}
		attempt := notifier.AttemptView{Fence: q.int(3), Worker: q.str(4), StartedAt: optionalTimeFromMicros(q.int(8))}
		record.Lease = &ledger.Lease{Permitted: state == stateSending, Attempt: attempt}
		return nil
	}, r.now)
}

// readNotifications returns the deliveries of the notifications that it found.
func (r *timelineReader) readNotifications(timelines []*timeline) (deliveries []*deliveryRow, err error) {
	const find = `SELECT n, deliveries, tenant, key, type, recipient, send_order, policy_version, accepted_at, send_at, expires_at, repeats, label IS NOT NULL, label
		FROM notification WHERE n BETWEEN ? AND ? ORDER BY n`
	err = scanByNumber(timelines, func(t *timeline) int64 { return t.number }).forEachRow(r, find, func(t *timeline, n row) error {
		t.notification = &notifier.Notification{
			ID: t.id, Tenant: n.str(2), Key: n.str(3), Type: n.str(4), Recipient: n.str(5), Order: notifier.Order(n.str(6)), PolicyVersion: n.str(7),
			AcceptedAt: n.time(8), SendAt: n.time(9), ExpiresAt: n.time(10), Repeats: int(n.int(11)),
		}
		if n.bool(12) {
			ledger.SetLabel(t.notification, n.str(13))
		}
		t.rows = make([]deliveryRow, len(t.records))
		for i := range t.records {
			ch := int64(i)
			t.records[i].Delivery.ID = notifier.DeliveryID{Notification: t.id, Ordinal: uint16(i)}
			t.rows[i] = deliveryRow{record: &t.records[i], number: t.number + ch}
			if ch >= n.int(1) {
				t.rows[i].number = redriveRowNumber(t.number, ch)
			}
			deliveries = append(deliveries, &t.rows[i])
		}
		return nil
	})
	return deliveries, err
}

func (r *timelineReader) readDeliveries(deliveries []*deliveryRow) error {
	const facts = `SELECT d, lane, terms, address, collapse_id, redrive_of + 1, length(content) > 0, CASE WHEN length(content) <= ? THEN content END,
		dictionary FROM delivery WHERE d BETWEEN ? AND ? ORDER BY d`
	return scanByNumber(deliveries, func(d *deliveryRow) int64 { return d.number }).forEachRow(r, facts, func(to *deliveryRow, from row) error {
		to.found, to.hasContent = true, from.bool(6)
		to.lane, to.terms = from.int(1), from.int(2)
		d := &to.record.Delivery
		d.Address = addressOrZero(from.str(3))
		d.CollapseID = from.str(4)
		d.RedriveOf = originalDeliveryID(d.ID, from.int(5))
		d.Content = from.bytes(7)
		to.dictionary = from.int(8)
		return nil
	}, r.maxContent)
}

// readLanesAndTerms looks up each distinct lane and terms once. It also reads the content of an SMS whose terms, from
// an earlier release, lack the number of segments.
func (r *timelineReader) readLanesAndTerms(deliveries []*deliveryRow) (err error) {
	lanes, terms := map[int64]notifier.Lane{}, map[int64]notifier.Terms{}
	for _, stored := range deliveries {
		d := &stored.record.Delivery
		if !stored.found {
			return fmt.Errorf("find delivery %v: %w", d.ID, errOrMissing(nil))
		}
		if d.Lane, err = readOnce(lanes, stored.lane, r.readLane); err != nil {
			return err
		}
		if d.Terms, err = readOnce(terms, stored.terms, r.readTerms); err != nil {
			return err
		}
		if d.Lane.Channel == notifier.ChannelSMS && d.Terms.Segments == 0 {
			if d.Content, err = r.readContent(stored.number); err != nil {
				return err
			}
		}
	}
	return nil
}

func readOnce[V any](known map[int64]V, id int64, read func(int64) (V, error)) (v V, err error) {
	v, ok := known[id]
	if !ok {
		v, err = read(id)
		known[id] = v
	}
	return v, err
}

func (r *timelineReader) readLane(id int64) (notifier.Lane, error) {
	l, err := r.conn.queryRow(`SELECT channel, account, priority FROM lane WHERE id = ?`, id)
	if l == nil {
		return notifier.Lane{}, fmt.Errorf("find account queue %d: %w", id, errOrMissing(err))
	}
	return notifier.Lane{Channel: notifier.Channel(l.str(0)), Account: l.str(1), Priority: notifier.Priority(l.str(2))}, nil
}

func (r *timelineReader) readTerms(id int64) (terms notifier.Terms, err error) {
	err = r.conn.forEachRow(`SELECT CAST((SELECT json FROM terms WHERE id = ?) AS BLOB)`, func(t row) error {
		terms = ledger.TimelineTerms(t.bytes(0))
		return nil
	}, id)
	return terms, err
}

// readContent returns the stored content of the delivery with row number d.
func (r *timelineReader) readContent(d int64) ([]byte, error) {
	stored, err := r.conn.queryRow(`SELECT content FROM delivery WHERE d = ?`, d)
	if stored == nil {
		return nil, errOrMissing(err)
	}
	return stored.bytes(0), nil
}

func (r *timelineReader) readAttachmentLists(byID scanKeys[*timeline]) error {
	const lists = `SELECT nid, list FROM attachment WHERE nid BETWEEN ? AND ? ORDER BY nid`
	return byID.forEachRow(r, lists, func(t *timeline, a row) error {
		t.hasFiles = true
		t.notification.Attachments = attachment.List(a.bytes(1))
		return nil
	})
}

func (r *timelineReader) readEvidence(byID scanKeys[*timeline]) error {
	const late = `SELECT nid, ordinal, fence, owner, outcome, reason, provider_status, provider_id, started_at, at, kind, person, why, cause
		FROM evidence WHERE nid BETWEEN ? AND ? ORDER BY nid, ordinal, fence, owner, kind`
	return byID.forEachRow(r, late, func(t *timeline, e row) error {
		record, err := t.records.At(int(e.int(1)))
		if err != nil {
			return fmt.Errorf("%v: %w", t.id, err)
		}
		// The rows are in the order of the primary key, but a record lists them in order of arrival.
		at := slices.IndexFunc(record.Evidence, func(l ledger.EvidenceEntry) bool {
			return l.Attempt.FinishedAt != nil && l.Attempt.FinishedAt.After(e.time(9))
		})
		if at < 0 {
			at = len(record.Evidence)
		}
		learned := ledger.EvidenceEntry{Attempt: attemptFromRow(e), Kind: ledger.EvidenceKind(e.str(10)), By: e.str(11), Why: e.str(12),
			Cause: notifier.SuppressionCause(e.str(13))}
		record.Evidence = slices.Insert(record.Evidence, at, learned)
		return nil
	})
}

func (r *timelineReader) readEarlierAttempts(byID scanKeys[*timeline]) error {
	const ends = `SELECT nid, ordinal, fence, owner, outcome, reason, provider_status, provider_id, started_at, finished_at, maybe
		FROM attempt WHERE nid BETWEEN ? AND ? ORDER BY nid, ordinal, fence`
	return byID.forEachRow(r, ends, func(t *timeline, a row) error {
		record, err := t.records.At(int(a.int(1)))
		if err != nil {
			return fmt.Errorf("%v: %w", t.id, err)
		}
		record.Tried = append(record.Tried, ledger.Tried{Attempt: attemptFromRow(a), Maybe: a.bool(10)})
		return nil
	})
}
