package sqlite

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

const suppressionColumns = `s.id, s.tenant, s.address, s.recipient, s.channel, s.type, s.cause, s.evidence, s.placed_by, s.at, s.since,
	s.ended_at, s.ended_by, s.ended_why, s.nid, s.ordinal, s.account, s.sender, s.list, s.topic, s.refusal, s.spares_codes`

// Suppress creates a suppression and sets its ID, At and, if zero, Since. If one with
// the same subject, channel, type and cause is active, it returns that one. A later
// invalid-address report advances its Since, and a person takes over a provider's opt-out.
func (l *Ledger) Suppress(ctx context.Context, s notifier.Suppression) (notifier.Suppression, error) {
	return writeValue(ctx, l, "suppress", func(w *writer) (notifier.Suppression, error) {
		return w.insertSuppression(s)
	})
}

// SuppressMany is like calling Suppress for each entry, in one commit.
func (l *Ledger) SuppressMany(ctx context.Context, list []notifier.Suppression) error {
	return l.writeAndWait(ctx, func(w *writer) error {
		var changedIDs []string
		for i := range list {
			saved, changed, err := w.upsertSuppression(list[i])
			if err != nil {
				return fmt.Errorf("suppress: %w", err)
			}
			if changed {
				changedIDs = append(changedIDs, saved.ID)
			}
		}
		return w.addSuppressionChange(changedIDs...)
	})
}

// insertSuppression is upsertSuppression with its change for the journal.
func (w *writer) insertSuppression(s notifier.Suppression) (notifier.Suppression, error) {
	saved, changed, err := w.upsertSuppression(s)
	if err != nil || !changed {
		return saved, err
	}
	return saved, w.addSuppressionChange(saved.ID)
}

// upsertSuppression returns the active suppression, and whether it is new or has changed.
func (w *writer) upsertSuppression(s notifier.Suppression) (active notifier.Suppression, changed bool, err error) {
	const (
		same = `SELECT ` + suppressionColumns + ` FROM suppression s
			WHERE s.subject = ? AND s.channel = ? AND s.type = ? AND s.cause = ? AND s.ended_at = 0`
		insert = `INSERT INTO suppression (id, tenant, subject, address, recipient, channel, type, cause, evidence, placed_by, at, since, ` + originColumns + `)
			VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ` + originValues + `)`
		replace = `UPDATE suppression AS s SET since = excluded.since, evidence = ?, placed_by = excluded.placed_by, at = ?,
				(` + originColumns + `) = (` + originValues + `)
			FROM (SELECT ? AS since, ? AS placed_by) AS excluded WHERE s.id = ? AND ` + reach.ReplacesSQL
	)
	subject, channel, cause := s.Subject(), string(s.Channel), string(s.Cause)
	if s.At = w.now; s.Since.IsZero() {
		s.Since = w.now
	}
	s.Since = fromMicros(toMicros(s.Since))
	s.Address = notifier.Address{Value: s.Address.Value}
	r, err := w.queryRow(same, subject, channel, s.Type, cause)
	if err != nil {
		return s, false, fmt.Errorf("check for an existing entry: %w", err)
	}
	origin := originArgs(&s.Origin)
	if r == nil {
		s.ID = notifier.SuppressionID(w.ids.nextID(w.now))
		w.suppressions.add(s.Tenant, s.Recipient, s.Address.Value)
		args := []any{s.ID, s.Tenant, subject, s.Address.Value, s.Recipient, channel, s.Type, cause, s.Evidence, s.By, toMicros(s.At), toMicros(s.Since)}
		_, err := w.exec(insert, append(args, origin...)...)
		return s, true, err
	}
	first := scanSuppression(r)
	n, err := w.exec(replace, slices.Concat([]any{s.Evidence, toMicros(s.At)}, origin, []any{toMicros(s.Since), s.By, first.ID})...)
	if n > 0 {
		s.ID = first.ID
		s.Address = first.Address
		return s, true, err
	}
	return first, false, err
}

// originValues has a parameter for each of originColumns, which originArgs supplies.
const (
	originColumns = `nid, ordinal, account, sender, list, topic, refusal, spares_codes`
	originValues  = `?, ?, ?, ?, ?, ?, ?, ?`
)

func originArgs(o *notifier.SuppressionOrigin) []any {
	var nid any
	if !o.Delivery.Notification.IsZero() {
		nid = o.Delivery.Notification[:]
	}
	return []any{nid, int64(o.Delivery.Ordinal), o.Account, o.Sender, o.List, o.Topic, o.Refusal, o.SparesCodes}
}

func scanSuppression(r row) notifier.Suppression {
	return notifier.Suppression{
		ID: r.str(0), Tenant: r.str(1), Address: notifier.Address{Value: r.str(2)}, Recipient: r.str(3), Channel: notifier.Channel(r.str(4)),
		Type: r.str(5), Cause: notifier.SuppressionCause(r.str(6)), Evidence: r.str(7), By: r.str(8), At: r.time(9), Since: r.time(10),
		EndedAt: r.time(11), EndedBy: r.str(12), EndedWhy: r.str(13),
		Origin: notifier.SuppressionOrigin{
			Delivery: deliveryID(r.bytes(14), r.int(15)), Account: r.str(16), Sender: r.str(17), List: r.str(18), Topic: r.str(19),
			Refusal: r.bool(20), SparesCodes: r.bool(21),
		},
	}
}

// markSuppressed sets d.Suppressed and d.Cause if a suppression matches d. names holds the hashes of d's recipient and
// address. The query is skipped if the in-memory filter rules them out.
func (w *writer) markSuppressed(d *ledger.Leased, names ...ledger.Entry) error {
	const find = `SELECT ` + suppressionColumns + ` FROM suppression s WHERE s.subject = ? AND s.ended_at = 0`
	if d.Terms.Fanout { // see Suppression.Matches
		names = append(names, ledger.RecipientEntry(d.Tenant, notifier.Folded(d.Recipient)))
	}
	if err := w.markReplied(d); err != nil {
		return fmt.Errorf("look up replies: %w", err)
	}
	if w.suppressions.excludesAll(names...) {
		return nil
	}
	for _, subject := range d.EverySubject() {
		err := w.forEachRow(find, func(r row) error {
			ledger.MarkSuppressed(d, new(scanSuppression(r)))
			return nil
		}, subject)
		if err != nil {
			return fmt.Errorf("look up suppressions: %w", err)
		}
	}
	return nil
}

// Unsuppress ends a tenant's suppression and records who did so and why. It is
// idempotent, and reports whether this call ended it. An unknown id returns a
// *notifier.Error with CodeNotFound.
func (l *Ledger) Unsuppress(ctx context.Context, tenant, id, by, why string) (s notifier.Suppression, ended bool, err error) {
	const (
		end  = `UPDATE suppression SET ended_at = ?, ended_by = ?, ended_why = ? WHERE id = ? AND tenant = ? AND ended_at = 0`
		find = `SELECT ` + suppressionColumns + ` FROM suppression s WHERE s.id = ? AND s.tenant = ?`
	)
	err = l.writeAndWait(ctx, func(w *writer) error {
		n, err := w.exec(end, toMicros(w.now), by, why, id, tenant)
		if err != nil {
			return err
		}
		ended = n > 0
		r, err := w.queryRow(find, id, tenant)
		switch {
		case err != nil:
			return err
		case r == nil:
			return ledger.NoSuch("suppression")
		}
		if s = scanSuppression(r); !ended {
			return nil
		}
		return w.addSuppressionChange(id)
	})
	if err != nil {
		return notifier.Suppression{}, false, fmt.Errorf("end the suppression: %w", err)
	}
	return s, ended, nil
}

// Suppressions returns up to f.Limit suppressions, newest first.
func (l *Ledger) Suppressions(ctx context.Context, f notifier.SuppressionFilter) ([]notifier.Suppression, error) {
	const rest = ` AND ? IN ('', s.channel) AND ? IN ('', s.type) AND ? IN ('', s.cause) ORDER BY s.id DESC LIMIT ?`
	index, where, args := `suppression_listed`, `s.ended_at = 0`, []any{f.Tenant}
	if f.Ended {
		index, where = `suppression_ended`, `s.ended_at <> 0`
	}
	db := l.reads
	if subjects, others := f.EverySubject(), reach.OtherSubjects(&f); len(subjects) > 0 {
		// Without statistics, the planner would read all of the tenant's suppressions to avoid a sort.
		index = `suppression_in_force`
		if f.Ended {
			index = `suppression_ended_subject`
		}
		db = l.urgentReads // a subject has few suppressions, and sending depends on the active and the ended ones
		where += ` AND s.subject IN (''` + strings.Repeat(`, ?`, len(subjects)) + `)
			AND (s.cause <> 'invalid_address' OR s.subject NOT IN (''` + strings.Repeat(`, ?`, len(others)) + `))`
		for _, subject := range append(subjects, others...) {
			args = append(args, subject)
		}
	}
	if f.Before != "" { // inside an OR, this condition could not start the index scan at the cursor
		where += ` AND s.id < ?`
		args = append(args, f.Before)
	}
	args = append(args, string(f.Channel), f.Type, string(f.Cause), f.Limit)
	return listSuppressions(ctx, db, index, `s.tenant = ? AND `+where+rest, args...)
}

func listSuppressions(ctx context.Context, db querier, index, where string, args ...any) (out []notifier.Suppression, err error) {
	return queryAll(ctx, db, "list the suppressions", `SELECT `+suppressionColumns+` FROM suppression s INDEXED BY `+index+` WHERE `+where, func(s *notifier.Suppression, scan func(...any) error) error {
		var at, since, ended int64
		var nid []byte
		o := &s.Origin
		err := scan(&s.ID, &s.Tenant, &s.Address.Value, &s.Recipient, &s.Channel, &s.Type, &s.Cause, &s.Evidence, &s.By, &at, &since, &ended, &s.EndedBy, &s.EndedWhy,
			&nid, &o.Delivery.Ordinal, &o.Account, &o.Sender, &o.List, &o.Topic, &o.Refusal, &o.SparesCodes)
		o.Delivery.Notification = idFromBytes(nid)
		s.At, s.Since, s.EndedAt = fromMicros(at), fromMicros(since), fromMicros(ended)
		return err
	}, args...)
}
