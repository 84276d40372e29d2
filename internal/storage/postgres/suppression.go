package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

const suppressionColumns = `s.id, s.tenant, s.subject, s.address, s.recipient, s.channel, s.type, s.cause, s.evidence, s.placed_by, s.at, s.since,
	s.ended_at, s.ended_by, s.ended_why, s.nid, s.ordinal, s.account, s.sender, s.list, s.topic, s.refusal, s.spares_codes`

// onSuppressionConflictSQL handles an insert that conflicts with an active suppression.
const onSuppressionConflictSQL = ` ON CONFLICT (subject, channel, type, cause) WHERE ended_at IS NULL
	DO UPDATE SET since = excluded.since, evidence = excluded.evidence, placed_by = excluded.placed_by, at = excluded.at,
			nid = excluded.nid, ordinal = excluded.ordinal, account = excluded.account, sender = excluded.sender, list = excluded.list,
			topic = excluded.topic, refusal = excluded.refusal, spares_codes = excluded.spares_codes
		WHERE ` + reach.ReplacesSQL

// activeBySubject is an SQL fragment that joins a set of subjects to their active suppressions, as s. The ORDER BY
// makes the planner use the index on subject. Without it, a plan that was cached while the table was empty scans every
// suppression.
const activeBySubject = ` AS wanted(name) CROSS JOIN LATERAL (SELECT * FROM suppression s WHERE s.subject = wanted.name AND s.ended_at IS NULL
	ORDER BY s.channel, s.type, s.cause OFFSET 0) s`

// suppressTries limits the retries when the conflicting suppression is removed between the insert and the read.
const suppressTries = 3

var errSuppressionRemoved = errors.New("the suppression was repeatedly removed by concurrent requests")

// Suppress creates a suppression and sets its ID, At and, if zero, Since. If one with
// the same subject, channel, type and cause is active, it returns that one. A later
// invalid-address report advances its Since, and a person takes over a provider's opt-out.
func (l *Ledger) Suppress(ctx context.Context, s notifier.Suppression) (notifier.Suppression, error) {
	newID := l.suppressionID()
	saved, err := l.insertSuppression(ctx, l.hot, newID, s)
	if err != nil {
		return notifier.Suppression{}, fmt.Errorf("suppress: %w", err)
	}
	l.commits.Add(1)
	if saved.ID == newID {
		l.recordWrite(writtenRow{suppression: newID})
	}
	return saved, nil
}

// insertSuppression returns the active suppression, which has newID only if it was inserted.
func (l *Ledger) insertSuppression(ctx context.Context, db querier, newID string, s notifier.Suppression) (notifier.Suppression, error) {
	const same = findSuppressionsSQL + ` WHERE s.channel = $2 AND s.type = $3 AND s.cause = $4`
	var row suppressionColumnArrays
	row.add(newID, &s)
	for range suppressTries {
		got, err := readSuppressions(ctx, db, suppressSQL+`SELECT `+suppressionColumns+` FROM p s`, row.args(l.clockArgument())...)
		if err == nil && len(got) == 0 {
			got, err = readSuppressions(ctx, db, same, []string{s.Subject()}, s.Channel, s.Type, s.Cause)
		}
		if err != nil {
			return notifier.Suppression{}, err
		}
		if len(got) > 0 {
			return got[0].Suppression, nil
		}
	}
	return notifier.Suppression{}, errSuppressionRemoved
}

// SuppressMany is like calling Suppress for each entry, in one commit.
func (l *Ledger) SuppressMany(ctx context.Context, list []notifier.Suppression) error {
	var p suppressionColumnArrays
	for i := range list {
		p.add(l.suppressionID(), &list[i])
	}
	var id, insertedID string
	var isNew bool
	rows, _ := l.hot.Query(ctx, suppressSQL+`SELECT id, id = ANY ($2) FROM p`, p.args(l.clockArgument())...) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&id, &isNew}, func() error {
		if isNew {
			insertedID = id
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("suppress: %w", err)
	}
	l.commits.Add(1)
	if insertedID != "" {
		l.recordWrite(writtenRow{suppression: insertedID})
	}
	return nil
}

// suppressionID generates a time-ordered ID from the node's clock. Clock skew affects only the order
// in which suppressions are listed.
func (l *Ledger) suppressionID() string {
	now := time.Now()
	if set := l.clockArgument(); set != nil {
		now = *set
	}
	return notifier.SuppressionID(l.ids.newID(now))
}

type suppressionRow struct {
	notifier.Suppression
	subject string
}

func readSuppressions(ctx context.Context, db querier, text string, args ...any) (out []suppressionRow, err error) {
	rows, _ := db.Query(ctx, text, args...) // ForEachRow returns the error
	var s suppressionRow
	var at, since time.Time
	var ended pgtype.Timestamptz
	var nid pgtype.UUID
	o := &s.Origin
	_, err = pgx.ForEachRow(rows, []any{&s.ID, &s.Tenant, &s.subject, &s.Address.Value, &s.Recipient, &s.Channel, &s.Type, &s.Cause, &s.Evidence, &s.By,
		&at, &since, &ended, &s.EndedBy, &s.EndedWhy, &nid, &o.Delivery.Ordinal, &o.Account, &o.Sender, &o.List, &o.Topic, &o.Refusal, &o.SparesCodes}, func() error {
		o.Delivery.Notification = nid.Bytes
		s.At, s.Since, s.EndedAt = at.UTC(), since.UTC(), timeOrZero(ended)
		out = append(out, s)
		return nil
	})
	return out, err
}

// suppressions holds active suppressions, and the consent subjects of the numbers that have replied.
type suppressions struct {
	bySubject map[string][]notifier.Suppression
	replied   map[string]bool
}

// markLeased sets d.Replied, and d.Suppressed and d.Cause if a suppression matches.
func (s suppressions) markLeased(d *ledger.Leased) {
	d.Replied = len(s.replied) > 0 && d.Lane.Channel == notifier.ChannelSMS && s.replied[ledger.ConsentSubject(d.Address.Value)]
	if len(s.bySubject) == 0 {
		return
	}
	for _, subject := range d.EverySubject() {
		for i := range s.bySubject[subject] {
			ledger.MarkSuppressed(d, &s.bySubject[subject][i])
		}
	}
}

const findSuppressionsSQL = `SELECT ` + suppressionColumns + ` FROM (SELECT DISTINCT unnest($1::text[]))` + activeBySubject

// findSuppressions reads the active suppressions for all subjects of the deliveries, and which numbers have replied.
func (l *Ledger) findSuppressions(ctx context.Context, of []*notifier.Delivery) (suppressions, error) {
	if len(of) == 0 {
		return suppressions{}, nil
	}
	got, err := readSuppressions(ctx, l.hot, findSuppressionsSQL, suppressionSubjects(of))
	if err != nil {
		return suppressions{}, fmt.Errorf("look up suppressions: %w", err)
	}
	found := suppressions{bySubject: make(map[string][]notifier.Suppression, len(got))}
	for _, s := range got {
		found.bySubject[s.subject] = append(found.bySubject[s.subject], s.Suppression)
	}
	if found.replied, err = findReplies(ctx, l.hot, of); err != nil {
		return suppressions{}, fmt.Errorf("look up replies: %w", err)
	}
	return found, nil
}

// suppressionSubjects returns every subject under which a suppression for the deliveries could be stored.
func suppressionSubjects(of []*notifier.Delivery) []string {
	subjects := make([]string, 0, 3*len(of))
	for _, d := range of {
		subjects = append(subjects, d.EverySubject()...)
	}
	return subjects
}

// markSuppressed sets Suppressed on the leased deliveries that match a suppression.
func (l *Ledger) markSuppressed(ctx context.Context, leased []ledger.Leased) error {
	of := make([]*notifier.Delivery, len(leased))
	for i := range leased {
		of[i] = &leased[i].Delivery
	}
	found, err := retryRead(func() (suppressions, error) { return l.findSuppressions(ctx, of) })
	if err != nil {
		return err
	}
	for i := range leased {
		found.markLeased(&leased[i])
	}
	return nil
}

// Unsuppress ends a tenant's suppression and records who did so and why. It is
// idempotent, and reports whether this call ended it. An unknown id returns a
// *notifier.Error with CodeNotFound.
func (l *Ledger) Unsuppress(ctx context.Context, tenant, id, by, why string) (notifier.Suppression, bool, error) {
	const (
		end = `WITH p AS (UPDATE suppression s SET ended_at = ` + sqlNow + `, ended_by = $4, ended_why = $5
			WHERE s.id = $2 AND s.tenant = $3 AND s.ended_at IS NULL RETURNING s.*),
			` + journalSuppressionsSQL + ` SELECT ` + suppressionColumns + ` FROM p s`
		find = `SELECT ` + suppressionColumns + ` FROM suppression s WHERE s.id = $1 AND s.tenant = $2`
	)
	got, err := readSuppressions(ctx, l.hot, end, l.clockArgument(), sanitizeText(id), tenant, sanitizeText(by), sanitizeText(why))
	ended := len(got) > 0
	if err == nil && !ended {
		got, err = readSuppressions(ctx, l.hot, find, sanitizeText(id), tenant)
	}
	switch {
	case err != nil:
		return notifier.Suppression{}, false, fmt.Errorf("end the suppression: %w", err)
	case len(got) == 0:
		return notifier.Suppression{}, false, ledger.NoSuch("suppression")
	}
	l.commits.Add(1)
	return got[0].Suppression, ended, nil
}

// Suppressions returns up to f.Limit suppressions, newest first.
func (l *Ledger) Suppressions(ctx context.Context, f notifier.SuppressionFilter) ([]notifier.Suppression, error) {
	const (
		endedBySubject = ` AS wanted(name) CROSS JOIN LATERAL (SELECT * FROM suppression s WHERE s.subject = wanted.name AND s.ended_at IS NOT NULL OFFSET 0) s`
		rest           = ` AND s.tenant = $1 AND $2 IN ('', s.channel) AND $3 IN ('', s.type) AND $4 IN ('', s.cause)`
		order          = ` ORDER BY s.id DESC LIMIT $6`
	)
	cursor := ` AND s.id < $5` // inside an OR, this condition could not start a generic plan's index scan
	if f.Before == "" {
		cursor = ` AND $5 = ''`
	}
	from, bySubject := `suppression s WHERE s.ended_at IS NULL`, activeBySubject
	if f.Ended {
		from, bySubject = `suppression s WHERE s.ended_at IS NOT NULL`, endedBySubject
	}
	args := []any{f.Tenant, f.Channel, sanitizeText(f.Type), f.Cause, sanitizeText(f.Before), f.Limit}
	db := l.reads
	if subjects := f.EverySubject(); len(subjects) > 0 {
		from = `unnest($7::text[])` + bySubject + ` WHERE (s.cause <> 'invalid_address' OR s.subject <> ALL ($8))`
		args = append(args, subjects, reach.OtherSubjects(&f))
		db = l.urgentReads // a subject has few suppressions, and sending depends on the active and the ended ones
	}
	return listSuppressions(ctx, db, from+rest+cursor+order, args...)
}

func listSuppressions(ctx context.Context, db querier, from string, args ...any) ([]notifier.Suppression, error) {
	got, err := readSuppressions(ctx, db, `SELECT `+suppressionColumns+` FROM `+from, args...)
	if err != nil {
		return nil, fmt.Errorf("list the suppressions: %w", err)
	}
	out := make([]notifier.Suppression, len(got))
	for i := range got {
		out[i] = got[i].Suppression
	}
	return out, nil
}
