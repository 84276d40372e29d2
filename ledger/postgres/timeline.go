package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/attachment"
	"github.com/notifier/notifier/ledger"
)

// timeline reads the deliveries of notifications that were accepted on the same day.
type timeline struct {
	tx  pgx.Tx
	now time.Time
	ids [][16]byte
	// records holds the deliveries of each notification.
	records map[notifier.ID]ledger.Records
	// id is the notification of the current row.
	id notifier.ID
}

// read returns the notifications that exist and, unless tenant is nil, belong to it.
func (t *timeline) read(ctx context.Context, tenant *string) ([]*notifier.Notification, error) {
	found, err := t.readNotifications(ctx, tenant)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	t.records = make(map[notifier.ID]ledger.Records, len(found))
	for _, table := range []func(context.Context) error{t.readDeliveries, t.readEvidence, t.readEarlierAttempts, t.readOutcomes, t.readWaiting, t.readQueued} {
		if err := table(ctx); err != nil {
			return nil, err
		}
	}
	for _, n := range found {
		if err := t.records[n.ID].Show(n); err != nil {
			return nil, fmt.Errorf("%v: %w", n.ID, err)
		}
	}
	return found, nil
}

func (t *timeline) readNotifications(ctx context.Context, tenant *string) (found []*notifier.Notification, err error) {
	const find = `SELECT n.tenant, n.key, p.type, n.recipient, p.ord, p.version, n.accepted_at, n.send_at, n.expires_at, n.repeats, n.attachments
		FROM notification n JOIN policy p ON p.id = n.policy
		WHERE n.nid = s.id AND n.nid BETWEEN $day AND ($2::text IS NULL OR n.tenant = $2)`
	var n notifier.Notification
	var files []byte
	var accepted, sendAt, expiresAt pgtype.Timestamptz
	columns := []any{&n.Tenant, &n.Key, &n.Type, &n.Recipient, &n.Order, &n.PolicyVersion, &accepted, &sendAt, &expiresAt, &n.Repeats, &files}
	err = t.forEachRow(ctx, find, columns, func() error {
		n.Attachments = attachment.List(files)
		n.ID, n.AcceptedAt, n.SendAt, n.ExpiresAt = t.id, timeOrZero(accepted), timeOrZero(sendAt), timeOrZero(expiresAt)
		found = append(found, new(n))
		return nil
	}, tenant)
	return found, err
}

// forEachRow runs a subquery for every notification ID, s.id, and calls row with every result.
// OFFSET 0 forces one index lookup per ID and keeps the subquery's order. The inner SELECT
// hides the array's length, because Postgres would otherwise plan again for every short array.
func (t *timeline) forEachRow(ctx context.Context, text string, into []any, row func() error, args ...any) error {
	text = `SELECT s.id, r.* FROM unnest((SELECT $1::uuid[])) s(id) CROSS JOIN LATERAL (` + text + ` OFFSET 0) r`
	rows, _ := t.tx.Query(ctx, withDayBounds(text, idDay(t.ids[0])), append([]any{t.ids}, args...)...) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, append([]any{(*[16]byte)(&t.id)}, into...), row)
	return err
}

// hopSQL is Terms.Hop or null, given a row t of terms. Queries match the text of terms, because a cast to JSON would
// fail the whole statement if a row is corrupt.
const hopSQL = `substring(t.body FROM '"hop":([0-9]{1,5})')::int`

// segmentsSQL is like hopSQL for Terms.Segments.
const segmentsSQL = `substring(t.body FROM '"segments":([0-9]{1,5})')::int`

func (t *timeline) readDeliveries(ctx context.Context) error {
	const facts = `SELECT l.channel, l.account, d.address, d.collapse_id, d.effect_key, CASE WHEN l.channel = 'sms' THEN d.content END, d.redrive_of,
			coalesce((SELECT ` + hopSQL + ` FROM terms t WHERE t.id = d.terms), 0),
			coalesce((SELECT ` + segmentsSQL + ` FROM terms t WHERE l.channel = 'sms' AND t.id = d.terms), 0),
			l.channel = 'email' AND (SELECT t.body LIKE '%"copy":true%' FROM terms t WHERE t.id = d.terms) IS TRUE
		FROM delivery d JOIN lane l ON l.id = d.lane
		WHERE d.nid = s.id AND d.nid BETWEEN $day ORDER BY d.ch`
	var lane notifier.Lane
	var address, collapse, effect, content []byte
	var of *uint16
	var hop, segments int
	var isCopy bool
	return t.forEachRow(ctx, facts, []any{&lane.Channel, &lane.Account, &address, &collapse, &effect, &content, &of, &hop, &segments, &isCopy}, func() error {
		var f fact
		f.unpackColumns(address, collapse, effect)
		f.ID = notifier.DeliveryID{Notification: t.id, Ordinal: uint16(len(t.records[t.id]))}
		f.Lane, f.Content, f.RedriveOf = lane, slices.Clone(content), originalDeliveryID(f.ID, of)
		f.Terms.Hop, f.Terms.Segments, f.Terms.Copy = hop, segments, isCopy
		t.records[t.id] = append(t.records[t.id], ledger.Record{Delivery: f.Delivery})
		return nil
	})
}

// forEachAttempt runs a query whose first columns describe an attempt, and calls add for each row. The
// remaining columns are scanned into more.
func (t *timeline) forEachAttempt(ctx context.Context, text string, more []any, add func(*ledger.Record, notifier.AttemptView)) error {
	var (
		ch                int
		a                 notifier.AttemptView
		started, finished pgtype.Timestamptz
	)
	columns := append([]any{&ch, &a.Fence, &a.Worker, &a.Outcome, &a.Reason, &a.ProviderStatus, &a.ProviderID, &started, &finished}, more...)
	return t.forEachRow(ctx, text, columns, func() error {
		r, err := t.records[t.id].At(ch)
		if err != nil {
			return err
		}
		a.StartedAt, a.FinishedAt = timePtr(started), timePtr(finished)
		add(r, a)
		return nil
	})
}

func (t *timeline) readEvidence(ctx context.Context) error {
	const late = `SELECT ch, fence, owner, outcome, reason, provider_status, provider_id, started_at, at, kind, person, why FROM evidence WHERE nid = s.id AND nid BETWEEN $day ORDER BY at`
	var l ledger.Learned
	return t.forEachAttempt(ctx, late, []any{&l.Kind, &l.By, &l.Why}, func(r *ledger.Record, a notifier.AttemptView) {
		l.Attempt = a
		r.Learned = append(r.Learned, l)
	})
}

func (t *timeline) readEarlierAttempts(ctx context.Context) error {
	const ends = `SELECT ch, fence, owner, outcome, reason, provider_status, provider_id, started_at, finished_at, maybe
		FROM attempt_end WHERE nid = s.id AND nid BETWEEN $day ORDER BY ch, fence`
	var maybe bool
	return t.forEachAttempt(ctx, ends, []any{&maybe}, func(r *ledger.Record, a notifier.AttemptView) {
		r.Tried = append(r.Tried, ledger.Tried{Attempt: a, Maybe: maybe})
	})
}

func (t *timeline) readOutcomes(ctx context.Context) error {
	const ends = `SELECT ch, fence, owner, outcome, attempt_reason, provider_status, provider_id, started_at, finished_at, state, reason, called
		FROM outcome WHERE nid = s.id AND nid BETWEEN $day`
	var end ledger.End
	return t.forEachAttempt(ctx, ends, []any{&end.State, &end.Reason, &end.Called}, func(r *ledger.Record, a notifier.AttemptView) {
		r.End = &ledger.End{State: end.State, Reason: end.Reason, Called: end.Called, Attempt: a}
	})
}

// supersededSQL is true if the row r of later waits for its due time, when Admit will find it stale.
const supersededSQL = ledger.ClockReasonsSQL + ` AND (SELECT t.body LIKE '%"versioned":true%' FROM terms t WHERE t.id = r.terms)
	AND (SELECT true FROM entity e WHERE e.nid = r.nid) IS NULL`

// readWaiting reads the deliveries' rows in the later table.
func (t *timeline) readWaiting(ctx context.Context) error {
	const wait = `SELECT ch, due, CASE WHEN due <= $2 AND ` + ledger.ClockReasonsSQL + ` THEN 'due'
		WHEN ` + supersededSQL + ` THEN 'stale' ELSE reason END FROM later r WHERE nid = s.id`
	var ch int
	var due time.Time
	var reason notifier.Reason
	return t.forEachRow(ctx, wait, []any{&ch, &due, &reason}, func() error {
		r, err := t.records[t.id].At(ch)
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
// OFFSET 0 keeps the planner from starting with q, where it would scan the whole primary key for the
// notification ID, because the key starts with the lane.
func (t *timeline) readQueued(ctx context.Context) error {
	const open = `SELECT q.* FROM delivery d CROSS JOIN LATERAL (SELECT q.ch, q.fence, q.owner, q.status, q.due, q.leased_at FROM q
		WHERE q.lane = d.lane AND q.nid = d.nid AND q.ch = d.ch OFFSET 0) q WHERE d.nid = s.id AND d.nid BETWEEN $day`
	var (
		ch       int
		a        notifier.AttemptView
		status   int
		due      time.Time
		leasedAt pgtype.Timestamptz
	)
	return t.forEachRow(ctx, open, []any{&ch, &a.Fence, &a.Worker, &status, &due, &leasedAt}, func() error {
		r, err := t.records[t.id].At(ch)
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
