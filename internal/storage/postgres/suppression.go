package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

const suppressionColumns = `s.id, s.tenant, s.subject, s.address, s.recipient, s.channel, s.type, s.cause, s.evidence, s.placed_by, s.at, s.since,
	s.ended_at, s.ended_by, s.ended_why`

// onSuppressionConflictSQL handles an insert that conflicts with an active suppression.
const onSuppressionConflictSQL = ` ON CONFLICT (subject, channel, type, cause) WHERE ended_at IS NULL
	DO UPDATE SET since = excluded.since, evidence = excluded.evidence, placed_by = excluded.placed_by, at = excluded.at
		WHERE ` + reach.ReplacesSQL

// activeBySubject is an SQL fragment that joins a set of subjects to their active suppressions, as s. The ORDER BY
// makes the planner use the index on subject. Without it, a plan that was cached while the table was empty scans every
// suppression.
const activeBySubject = ` AS wanted(name) CROSS JOIN LATERAL (SELECT * FROM suppression s WHERE s.subject = wanted.name AND s.ended_at IS NULL
	ORDER BY s.channel, s.type, s.cause OFFSET 0) s`

// formerSubjectSQL is the subject under which an earlier release stored the suppression x, if
// any. Inserting x under that subject makes it conflict with the existing row.
const formerSubjectSQL = `(SELECT s.subject FROM unnest(string_to_array(x.former, ' '))` + activeBySubject + `
	WHERE s.channel = x.channel AND s.type = x.type AND s.cause = x.cause LIMIT 1)`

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
	row.add(ledger.LeaseID{}, newID, &s)
	for range suppressTries {
		got, err := readSuppressions(ctx, db, suppressSQL+` RETURNING `+suppressionColumns, l.suppressArgs(&row)...)
		if err == nil && len(got) == 0 {
			got, err = readSuppressions(ctx, db, same, append(s.FormerSubjects(), s.Subject()), s.Channel, s.Type, s.Cause)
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
		p.add(ledger.LeaseID{}, l.suppressionID(), &list[i])
	}
	var id, insertedID string
	var isNew bool
	rows, _ := l.hot.Query(ctx, suppressSQL+` RETURNING s.id, s.id = ANY ($2)`, l.suppressArgs(&p)...) // ForEachRow returns the error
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

// suppressSQL inserts in key order, so that concurrent statements cannot deadlock.
const suppressSQL = `WITH t AS MATERIALIZED (SELECT ` + sqlNow + ` AS now),
	x AS MATERIALIZED (SELECT x.*, coalesce(` + formerSubjectSQL + `, x.current) AS subject
		FROM unnest($2::text[], $3::text[], $4::text[], $5::text[], $6::text[], $7::text[], $8::text[], $9::text[], $10::text[], $11::text[], $12::timestamptz[], $13::text[])
		AS x(id, tenant, current, address, recipient, channel, type, cause, evidence, placed_by, since, former))
	INSERT INTO suppression AS s (id, tenant, subject, address, recipient, channel, type, cause, evidence, placed_by, at, since)
	SELECT DISTINCT ON (x.subject, x.channel, x.type, x.cause)
		x.id, x.tenant, x.subject, x.address, x.recipient, x.channel, x.type, x.cause, x.evidence, x.placed_by, t.now, coalesce(x.since, t.now)
	FROM x CROSS JOIN t ORDER BY x.subject, x.channel, x.type, x.cause, x.since DESC` + onSuppressionConflictSQL

func (l *Ledger) suppressArgs(p *suppressionColumnArrays) []any {
	return []any{l.clockArgument(), p.id, p.tenant, p.subject, p.address, p.recipient, p.channel, p.typ, p.cause, p.evidence, p.placedBy, p.since, p.former}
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
	_, err = pgx.ForEachRow(rows, []any{&s.ID, &s.Tenant, &s.subject, &s.Address.Value, &s.Recipient, &s.Channel, &s.Type, &s.Cause, &s.Evidence, &s.By,
		&at, &since, &ended, &s.EndedBy, &s.EndedWhy}, func() error {
		s.At, s.Since, s.EndedAt = at.UTC(), since.UTC(), timeOrZero(ended)
		out = append(out, s)
		return nil
	})
	return out, err
}

// suppressions holds active suppressions by subject.
type suppressions map[string][]notifier.Suppression

// markLeased sets d.Suppressed and d.Cause if a suppression matches.
func (s suppressions) markLeased(d *ledger.Leased) {
	if len(s) == 0 {
		return
	}
	for _, subject := range d.EverySubject() {
		for i := range s[subject] {
			ledger.MarkSuppressed(d, &s[subject][i])
		}
	}
}

const findSuppressionsSQL = `SELECT ` + suppressionColumns + ` FROM (SELECT DISTINCT unnest($1::text[]))` + activeBySubject

// findSuppressions reads the active suppressions for all subjects of the deliveries in one statement.
func (l *Ledger) findSuppressions(ctx context.Context, of []*notifier.Delivery) (suppressions, error) {
	if len(of) == 0 {
		return nil, nil
	}
	got, err := readSuppressions(ctx, l.hot, findSuppressionsSQL, suppressionSubjects(of))
	if err != nil {
		return nil, fmt.Errorf("look up suppressions: %w", err)
	}
	found := make(suppressions, len(got))
	for _, s := range got {
		found[s.subject] = append(found[s.subject], s.Suppression)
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

// completeSuppressionsSQL inserts the suppressions of those completions that were not fenced. A batch may
// contain an address twice.
const completeSuppressionsSQL = `,
	x AS MATERIALIZED (SELECT x.nid, x.ch, x.fence, x.id, x.tenant, x.address, x.recipient, x.channel, x.type, x.cause, x.evidence, x.placed_by, x.since,
			coalesce(` + formerSubjectSQL + `, x.subject) AS subject
		FROM unnest($16::uuid[], $17::int[], $18::bigint[], $19::text[], $20::text[], $21::text[], $22::text[], $23::text[],
			$24::text[], $25::text[], $26::text[], $27::text[], $28::text[], $29::timestamptz[], $30::text[])
		AS x(nid, ch, fence, id, tenant, subject, address, recipient, channel, type, cause, evidence, placed_by, since, former)),
	p AS (INSERT INTO suppression AS s (id, tenant, subject, address, recipient, channel, type, cause, evidence, placed_by, at, since)
		SELECT DISTINCT ON (x.subject, x.channel, x.type, x.cause)
			x.id, x.tenant, x.subject, x.address, x.recipient, x.channel, x.type, x.cause, x.evidence, x.placed_by, t.now, coalesce(x.since, t.now)
		FROM x JOIN d USING (nid, ch, fence) CROSS JOIN t
		ORDER BY x.subject, x.channel, x.type, x.cause, x.since DESC` + onSuppressionConflictSQL + `)`

type suppressionColumnArrays struct {
	nid                                                                              [][16]byte
	ch                                                                               []int32
	fence                                                                            []int64
	id, tenant, subject, address, recipient, channel, typ, cause, evidence, placedBy []string
	since                                                                            []*time.Time
	// former has the subjects that earlier releases used, separated by spaces.
	former []string
}

func (p *suppressionColumnArrays) add(h ledger.LeaseID, id string, s *notifier.Suppression) {
	p.nid, p.ch, p.fence = append(p.nid, h.ID.Notification), append(p.ch, int32(h.ID.Ordinal)), append(p.fence, h.Fence)
	p.id, p.tenant, p.subject = append(p.id, id), append(p.tenant, s.Tenant), append(p.subject, s.Subject())
	p.address, p.recipient = append(p.address, sanitizeText(s.Address.Value)), append(p.recipient, sanitizeText(s.Recipient))
	p.channel, p.typ, p.cause = append(p.channel, string(s.Channel)), append(p.typ, s.Type), append(p.cause, string(s.Cause))
	p.evidence, p.placedBy, p.since = append(p.evidence, sanitizeText(s.Evidence)), append(p.placedBy, s.By), append(p.since, zeroToNull(s.Since))
	p.former = append(p.former, strings.Join(s.FormerSubjects(), " "))
}

func (p *suppressionColumnArrays) args() []any {
	return []any{p.nid, p.ch, p.fence, p.id, p.tenant, p.subject, p.address, p.recipient, p.channel, p.typ, p.cause, p.evidence, p.placedBy, p.since, p.former}
}

// Unsuppress ends a tenant's suppression and records who did so and why. It is
// idempotent, and reports whether this call ended it. An unknown id returns a
// *notifier.Error with CodeNotFound.
func (l *Ledger) Unsuppress(ctx context.Context, tenant, id, by, why string) (notifier.Suppression, bool, error) {
	const (
		end = `UPDATE suppression s SET ended_at = ` + sqlNow + `, ended_by = $4, ended_why = $5
			WHERE s.id = $2 AND s.tenant = $3 AND s.ended_at IS NULL RETURNING ` + suppressionColumns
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
