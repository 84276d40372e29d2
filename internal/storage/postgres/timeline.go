package postgres

import (
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/attachment"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/waitreason"
)

// timeline holds the stored rows of one notification.
type timeline struct {
	id notifier.ID
	// notification has no deliveries until show is called. It is nil if the ID was not found.
	notification *notifier.Notification
	records      ledger.Records
	// size is the number of bytes of content and attachments that are stored, and hasFiles is true if there are attachments.
	size     int
	hasFiles bool
	// dictionaries holds the hash of each record's dictionary, or zero.
	dictionaries []int64
	// lacksContent is true if some content was too large to be read along with its delivery.
	lacksContent bool
	// fileList and fileData are the stored attachments. Only readAttachments sets them.
	fileList, fileData []byte
	// err is set if the rows are inconsistent. It does not affect the timelines that were read with this one.
	err error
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

func (t *timeline) isFinished() bool {
	return !slices.ContainsFunc(t.records, func(r ledger.Record) bool { return r.End == nil })
}

// show returns the notification with its deliveries.
func (t *timeline) show() (*notifier.Notification, error) {
	if t.notification == nil {
		return nil, ledger.NoSuch("notification")
	}
	err := t.err
	if err == nil {
		err = t.records.Show(t.notification)
	}
	if err != nil {
		return nil, fmt.Errorf("read notification %v: %w", t.notification.ID, err)
	}
	return t.notification, nil
}

// timelineReader reads the timelines of notifications that were accepted on the same day. Its methods only queue
// statements. The timelines are filled when those are sent.
type timelineReader struct {
	statements *pgx.Batch
	// now is the result of Ledger.clockArgument.
	now *time.Time
	// maxContent is the size up to which content is read along with its delivery. That of an SMS always is.
	maxContent int
	ids        [][16]byte
	timelines  []*timeline
	// id and current are the elements of ids and timelines that the current row belongs to.
	id      notifier.ID
	current *timeline
}

// queueByDay groups timelines by the day of their partitions, and calls queue with a reader for each group.
func (l *Ledger) queueByDay(statements *pgx.Batch, timelines []*timeline, queue func(*timelineReader)) {
	days := make(map[int64]*timelineReader, 1)
	for _, t := range timelines {
		day := idDay(t.id)
		if days[day] == nil {
			days[day] = &timelineReader{statements: statements, now: l.clockArgument()}
		}
		days[day].ids = append(days[day].ids, t.id)
		days[day].timelines = append(days[day].timelines, t)
	}
	for _, day := range days {
		queue(day)
	}
}

func (t *timelineReader) queueStatements() {
	t.readHistory()
	t.readUnfinished()
}

// readHistory reads all that a finished notification has.
func (t *timelineReader) readHistory() {
	t.readNotifications()
	t.readDeliveries()
	t.readEvidence()
	t.readEarlierAttempts()
	t.readOutcomes()
}

func (t *timelineReader) readUnfinished() {
	t.readWaiting()
	t.readQueued()
}

func (t *timelineReader) readNotifications() {
	const find = `SELECT n.tenant, n.key, p.type, n.recipient, p.send_order, p.version, n.accepted_at, n.send_at, n.expires_at, n.repeats, n.attachments,
			coalesce(octet_length(n.attachment_data), 0), n.label
		FROM notification n JOIN policy p ON p.id = n.policy
		WHERE n.nid = s.id AND n.nid BETWEEN $day`
	var n notifier.Notification
	var files []byte
	var fileBytes int
	var label pgtype.Text
	var accepted, sendAt, expiresAt pgtype.Timestamptz
	columns := []any{&n.Tenant, &n.Key, &n.Type, &n.Recipient, &n.Order, &n.PolicyVersion, &accepted, &sendAt, &expiresAt, &n.Repeats, &files, &fileBytes, &label}
	t.forEachRow(find, columns, func() error {
		n.Attachments = attachment.List(files)
		n.ID, n.AcceptedAt, n.SendAt, n.ExpiresAt = t.id, timeOrZero(accepted), timeOrZero(sendAt), timeOrZero(expiresAt)
		t.current.notification = new(n)
		if label.Valid {
			ledger.SetLabel(t.current.notification, label.String)
		}
		t.current.hasFiles = len(files) > 0
		t.current.size += fileBytes
		return nil
	})
}

// forEachRow queues a subquery for every notification ID, s.id, and calls row with every result.
// OFFSET 0 forces one index lookup per ID and keeps the subquery's order. The inner SELECT
// hides the array's length, because Postgres would otherwise plan again for every short array.
func (t *timelineReader) forEachRow(text string, into []any, row func() error, args ...any) {
	text = `SELECT s.i - 1, r.* FROM unnest((SELECT $1::uuid[])) WITH ORDINALITY s(id, i) CROSS JOIN LATERAL (` + text + ` OFFSET 0) r`
	statement := t.statements.Queue(withDayBounds(text, idDay(t.ids[0])), append([]any{t.ids}, args...)...)
	statement.Query(func(rows pgx.Rows) error {
		var i int
		_, err := pgx.ForEachRow(rows, append([]any{&i}, into...), func() error {
			t.id = t.ids[i]
			t.current = t.timelines[i]
			if t.current.err == nil {
				t.current.err = row()
			}
			return nil
		})
		return err
	})
}

// hopSQL is Terms.Hop or null, given a row t of terms. Queries match the text of terms, because a cast to JSON would
// fail the whole statement if a row is corrupt.
const hopSQL = `substring(t.body FROM '"hop":([0-9]{1,5})')::int`

// segmentsSQL is like hopSQL for Terms.Segments.
const segmentsSQL = `substring(t.body FROM '"segments":([0-9]{1,5})')::int`

func (t *timelineReader) readDeliveries() {
	const facts = `SELECT l.channel, l.account, split_part(l.priority, '/', 1), d.address, d.collapse_id, d.effect_key,
			CASE WHEN l.channel = 'sms' OR octet_length(d.content) <= $2::int THEN d.content END, d.redrive_of,
			coalesce(octet_length(d.content), 0), coalesce(d.dictionary, 0), (SELECT t.body FROM terms t WHERE t.id = d.terms)
		FROM delivery d JOIN lane l ON l.id = d.lane
		WHERE d.nid = s.id AND d.nid BETWEEN $day ORDER BY d.ordinal`
	var lane notifier.Lane
	var address, collapse, effect, content, body []byte
	var of *uint16
	var size int
	var dictionary int64
	decoded := map[string]notifier.Terms{}
	t.forEachRow(facts, []any{&lane.Channel, &lane.Account, &lane.Priority, &address, &collapse, &effect, &content, &of, &size, &dictionary, &body}, func() error {
		terms, ok := decoded[string(body)]
		if !ok {
			terms = ledger.TimelineTerms(body)
			decoded[string(body)] = terms
		}
		var f fact
		f.unpackColumns(address, collapse, effect)
		f.ID = notifier.DeliveryID{Notification: t.id, Ordinal: uint16(len(t.current.records))}
		f.Lane, f.Content, f.RedriveOf = lane, slices.Clone(content), originalDeliveryID(f.ID, of)
		f.Terms = terms
		t.current.records = append(t.current.records, ledger.Record{Delivery: f.Delivery})
		t.current.dictionaries = append(t.current.dictionaries, dictionary)
		t.current.size += size
		t.current.lacksContent = t.current.lacksContent || len(content) < size
		return nil
	}, t.maxContent)
}

// forEachAttempt queues a query whose first columns describe an attempt, and calls add for each row. The
// remaining columns are scanned into more.
func (t *timelineReader) forEachAttempt(text string, more []any, add func(*ledger.Record, notifier.AttemptView)) {
	var (
		ch                int
		a                 notifier.AttemptView
		started, finished pgtype.Timestamptz
	)
	columns := append([]any{&ch, &a.Fence, &a.Worker, &a.Outcome, &a.Reason, &a.ProviderStatus, &a.ProviderID, &started, &finished}, more...)
	t.forEachRow(text, columns, func() error {
		r, err := t.current.records.At(ch)
		if err != nil {
			return err
		}
		a.StartedAt, a.FinishedAt = timePtr(started), timePtr(finished)
		add(r, a)
		return nil
	})
}

func (t *timelineReader) readEvidence() {
	// The inner ORDER BY makes the planner use the primary key. For an empty partition, it would choose the index on
	// kind and nid, and then read all of that index for each ID.
	const late = `SELECT ordinal, fence, owner, outcome, reason, provider_status, provider_id, started_at, at, kind, cause, person, why
		FROM (SELECT * FROM evidence WHERE nid = s.id AND nid BETWEEN $day ORDER BY ordinal, fence OFFSET 0) e ORDER BY at`
	var l ledger.EvidenceEntry
	t.forEachAttempt(late, []any{&l.Kind, &l.Cause, &l.By, &l.Why}, func(r *ledger.Record, a notifier.AttemptView) {
		l.Attempt = a
		r.Evidence = append(r.Evidence, l)
	})
}

func (t *timelineReader) readEarlierAttempts() {
	const ends = `SELECT ordinal, fence, owner, outcome, reason, provider_status, provider_id, started_at, finished_at, maybe
		FROM attempt_end WHERE nid = s.id AND nid BETWEEN $day ORDER BY ordinal, fence`
	var maybe bool
	t.forEachAttempt(ends, []any{&maybe}, func(r *ledger.Record, a notifier.AttemptView) {
		r.Tried = append(r.Tried, ledger.Tried{Attempt: a, Maybe: maybe})
	})
}

func (t *timelineReader) readOutcomes() {
	const ends = `SELECT ordinal, fence, owner, outcome, attempt_reason, provider_status, provider_id, started_at, finished_at, state, reason, cause, called
		FROM outcome WHERE nid = s.id AND nid BETWEEN $day`
	var end ledger.End
	t.forEachAttempt(ends, []any{&end.State, &end.Reason, &end.Cause, &end.Called}, func(r *ledger.Record, a notifier.AttemptView) {
		r.End = &ledger.End{State: end.State, Reason: end.Reason, Cause: end.Cause, Called: end.Called, Attempt: a}
	})
}

// isTimedSQL is true if a row of later waits only for its due time.
var isTimedSQL = `reason IN ` + waitreason.Timed.SQL()

// supersededSQL is true if the row r of later waits for its due time, when AdmitAll will find it stale.
var supersededSQL = isTimedSQL + ` AND (SELECT t.body LIKE '%"versioned":true%' FROM terms t WHERE t.id = r.terms)
	AND (SELECT true FROM entity e WHERE e.nid = r.nid) IS NULL`

// readWaiting reads the deliveries' rows in the later table.
func (t *timelineReader) readWaiting() {
	wait := `SELECT ordinal, due, CASE WHEN due <= coalesce($2::timestamptz, statement_timestamp()) AND ` + isTimedSQL + ` THEN 'due'
		WHEN ` + supersededSQL + ` THEN 'stale' ELSE reason END FROM later r WHERE nid = s.id`
	var ch int
	var due time.Time
	var reason notifier.Reason
	t.forEachRow(wait, []any{&ch, &due, &reason}, func() error {
		r, err := t.current.records.At(ch)
		if err != nil {
			return err
		}
		at := due.UTC()
		r.Wait = &ledger.Wait{Reason: reason, Due: &at}
		return nil
	}, t.now)
}

// readQueued reads the deliveries that are due or in flight.
//
// OFFSET 0 keeps the planner from starting with queue, where it would scan the whole primary key for the
// notification ID, because the key starts with the lane.
func (t *timelineReader) readQueued() {
	const open = `SELECT q.* FROM delivery d CROSS JOIN LATERAL (SELECT q.ordinal, q.fence, q.owner, q.status, q.due, q.leased_at FROM queue q
		WHERE q.lane = d.lane AND q.nid = d.nid AND q.ordinal = d.ordinal OFFSET 0) q WHERE d.nid = s.id AND d.nid BETWEEN $day`
	var (
		ch       int
		a        notifier.AttemptView
		status   int
		due      time.Time
		leasedAt pgtype.Timestamptz
	)
	t.forEachRow(open, []any{&ch, &a.Fence, &a.Worker, &status, &due, &leasedAt}, func() error {
		r, err := t.current.records.At(ch)
		if err != nil {
			return err
		}
		if status == statusPending {
			at := due.UTC()
			r.Wait = &ledger.Wait{Reason: notifier.ReasonDue, Due: &at}
			return nil
		}
		a.StartedAt = timePtr(leasedAt)
		r.Lease = &ledger.Lease{Permitted: status == statusSending, Attempt: a}
		return nil
	})
}
