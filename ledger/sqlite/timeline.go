package sqlite

import (
	"context"
	"database/sql"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger"
)

// timeline reads the history of one notification's deliveries.
type timeline struct {
	tx  querier
	now int64
	id  notifier.ID
	// records are the deliveries, by ordinal.
	records ledger.Records
}

func (t *timeline) read(ctx context.Context, first, deliveries int64) error {
	if err := t.readDeliveries(ctx, first, deliveries); err != nil {
		return err
	}
	for _, table := range []func(context.Context) error{t.readEvidence, t.readEarlierAttempts, t.readOutcomes, t.readQueued} {
		if err := table(ctx); err != nil {
			return err
		}
	}
	return nil
}

// isCopySQL is an SQL expression for Terms.Copy, given a row d of delivery and its row l of lane.
const isCopySQL = `(l.channel = 'email' AND (SELECT ` + termsSQL + ` ->> '$.copy' FROM terms t WHERE t.id = d.terms) IS 1)`

func (t *timeline) readDeliveries(ctx context.Context, first, deliveries int64) error {
	const (
		columns = `SELECT l.channel, l.account, d.address, d.collapse_id, CASE WHEN l.channel = 'sms' THEN d.content END, d.redrive_of + 1,
			coalesce((SELECT ` + termsSQL + ` ->> '$.hop' FROM terms t WHERE t.id = d.terms), 0),
			coalesce((SELECT ` + termsSQL + ` ->> '$.segments' FROM terms t WHERE l.channel = 'sms' AND t.id = d.terms), 0), ` + isCopySQL + `, `
		facts = columns + `d.d - ? AS ch FROM delivery d CROSS JOIN lane l ON l.id = d.lane WHERE d.d >= ? AND d.d < ?
			UNION ALL ` + columns + `q.ch FROM queue q CROSS JOIN delivery d ON d.d = q.d CROSS JOIN lane l ON l.id = d.lane WHERE q.nid = ? AND q.d < 0
			UNION ALL ` + columns + `o.ch FROM outcome o CROSS JOIN delivery d ON d.d = o.d CROSS JOIN lane l ON l.id = d.lane WHERE o.nid = ? AND o.d < 0
			ORDER BY ch`
	)
	t.records = make(ledger.Records, 0, deliveries)
	return queryEachRow(ctx, t.tx, facts, func(scan func(...any) error) error {
		var (
			d       notifier.Delivery
			address string
			of      sql.NullInt64
		)
		if err := scan(&d.Lane.Channel, &d.Lane.Account, &address, &d.CollapseID, (*[]byte)(&d.Content), &of, &d.Terms.Hop, &d.Terms.Segments, &d.Terms.Copy, &d.ID.Ordinal); err != nil {
			return err
		}
		d.ID.Notification, d.Address = t.id, addressOrZero(address)
		d.RedriveOf = originalDeliveryID(d.ID, of.Int64)
		t.records = append(t.records, ledger.Record{Delivery: d})
		return nil
	}, first, first, first+deliveries, t.id[:], t.id[:])
}

// forEachAttempt runs a query whose first columns describe an attempt, and calls add for each row. The
// remaining columns are scanned into more.
func (t *timeline) forEachAttempt(ctx context.Context, text string, more []any, add func(*ledger.Record, notifier.AttemptView)) error {
	var (
		ch                int
		a                 notifier.AttemptView
		started, finished int64
	)
	columns := append([]any{&ch, &a.Fence, &a.Worker, &a.Outcome, &a.Reason, &a.ProviderStatus, &a.ProviderID, &started, &finished}, more...)
	return queryEachRow(ctx, t.tx, text, func(scan func(...any) error) error {
		if err := scan(columns...); err != nil {
			return err
		}
		r, err := t.records.At(ch)
		if err != nil {
			return err
		}
		a.StartedAt, a.FinishedAt = optionalTimeFromMicros(started), optionalTimeFromMicros(finished)
		add(r, a)
		return nil
	}, t.id[:])
}

func (t *timeline) readEvidence(ctx context.Context) error {
	const late = `SELECT ch, fence, owner, outcome, reason, provider_status, provider_id, started_at, at, kind, person, why
		FROM evidence WHERE nid = ? ORDER BY at`
	var l ledger.Learned
	return t.forEachAttempt(ctx, late, []any{&l.Kind, &l.By, &l.Why}, func(r *ledger.Record, a notifier.AttemptView) {
		l.Attempt = a
		r.Learned = append(r.Learned, l)
	})
}

func (t *timeline) readEarlierAttempts(ctx context.Context) error {
	const ends = `SELECT ch, fence, owner, outcome, reason, provider_status, provider_id, started_at, finished_at, maybe
		FROM attempt WHERE nid = ? ORDER BY ch, fence`
	var maybe bool
	return t.forEachAttempt(ctx, ends, []any{&maybe}, func(r *ledger.Record, a notifier.AttemptView) {
		r.Tried = append(r.Tried, ledger.Tried{Attempt: a, Maybe: maybe})
	})
}

func (t *timeline) readOutcomes(ctx context.Context) error {
	const ends = `SELECT ch, fence, owner, outcome, attempt_reason, provider_status, provider_id, started_at, finished_at, state, reason, called
		FROM outcome WHERE nid = ?`
	var end ledger.End
	return t.forEachAttempt(ctx, ends, []any{&end.State, &end.Reason, &end.Called}, func(r *ledger.Record, a notifier.AttemptView) {
		r.End = &ledger.End{State: end.State, Reason: end.Reason, Called: end.Called, Attempt: a}
	})
}

// shownReasonSQL is like waitReason for the row q of queue, but is stale if Admit will find the delivery superseded once it is due.
const shownReasonSQL = `CASE WHEN timed AND due <= ? THEN 'due' WHEN ` + ledger.ClockReasonsSQL + `
	AND (SELECT ` + termsSQL + ` ->> '$.versioned' FROM delivery v CROSS JOIN terms t ON t.id = v.terms WHERE v.d = q.d)
	AND NOT EXISTS (SELECT 1 FROM entity e WHERE e.nid = q.nid) THEN 'stale' ELSE reason END`

func (t *timeline) readQueued(ctx context.Context) error {
	const open = `SELECT ch, fence, owner, state, ` + shownReasonSQL + `, due, leased_at FROM queue q WHERE nid = ?`
	return queryEachRow(ctx, t.tx, open, func(scan func(...any) error) error {
		var (
			ch            int
			a             notifier.AttemptView
			state         string
			reason        notifier.Reason
			due, leasedAt int64
		)
		if err := scan(&ch, &a.Fence, &a.Worker, &state, &reason, &due, &leasedAt); err != nil {
			return err
		}
		r, err := t.records.At(ch)
		if err != nil {
			return err
		}
		if state == statePending {
			r.Wait = &ledger.Wait{Reason: reason, Due: optionalTimeFromMicros(due)}
			return nil
		}
		a.StartedAt = optionalTimeFromMicros(leasedAt)
		r.Lease = &ledger.Lease{Permitted: state == stateSending, Attempt: a}
		return nil
	}, t.now, t.id[:])
}
