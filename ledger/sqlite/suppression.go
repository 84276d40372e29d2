package sqlite

import (
	"context"
	"fmt"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reach"
	"github.com/notifier/notifier/ledger"
)

const suppressionColumns = `s.id, s.tenant, s.address, s.recipient, s.channel, s.type, s.cause, s.evidence, s.placed_by, s.at, s.since,
	s.ended_at, s.ended_by, s.ended_why`

// Suppress creates a suppression and sets its ID, At and, if zero, Since. If one with
// the same subject, channel, type and cause is active, it returns that one. A later
// invalid-address report advances its Since.
func (l *Ledger) Suppress(ctx context.Context, s notifier.Suppression) (notifier.Suppression, error) {
	err := l.writeAndWait(ctx, func(w *writer) (err error) {
		s, err = w.insertSuppression(s)
		return err
	})
	if err != nil {
		return notifier.Suppression{}, fmt.Errorf("suppress: %w", err)
	}
	return s, nil
}

// SuppressMany is like calling Suppress for each entry, in one commit. It is meant for the
// delivery engine.
func (l *Ledger) SuppressMany(ctx context.Context, list []notifier.Suppression) error {
	return l.writeAndWait(ctx, func(w *writer) error {
		for i := range list {
			if _, err := w.insertSuppression(list[i]); err != nil {
				return fmt.Errorf("suppress: %w", err)
			}
		}
		return nil
	})
}

func (w *writer) insertSuppression(s notifier.Suppression) (notifier.Suppression, error) {
	const (
		same = `SELECT ` + suppressionColumns + ` FROM suppression s
			WHERE s.subject = ? AND s.channel = ? AND s.type = ? AND s.cause = ? AND s.ended_at = 0`
		insert = `INSERT INTO suppression (id, tenant, subject, address, recipient, channel, type, cause, evidence, placed_by, at, since)
			VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`
		move = `UPDATE suppression SET since = ?, evidence = ?, placed_by = ?, at = ? WHERE id = ? AND ended_at = 0`
	)
	subject, channel, cause := s.Subject(), string(s.Channel), string(s.Cause)
	if s.At = w.now; s.Since.IsZero() {
		s.Since = w.now
	}
	s.Since = fromMicros(toMicros(s.Since))
	s.Address = notifier.Address{Value: s.Address.Value}
	var r row
	for _, placed := range append([]string{subject}, s.FormerSubjects()...) {
		var err error
		if r, err = w.queryRow(same, placed, channel, s.Type, cause); err != nil {
			return s, fmt.Errorf("check for an existing entry: %w", err)
		}
		if r != nil {
			break
		}
	}
	if r == nil {
		s.ID = notifier.SuppressionID(w.ids.nextID(w.now))
		w.suppressions.add(s.Tenant, s.Recipient, s.Address.Value)
		_, err := w.exec(insert, s.ID, s.Tenant, subject, s.Address.Value, s.Recipient, channel, s.Type, cause, s.Evidence, s.By, toMicros(s.At), toMicros(s.Since))
		return s, err
	}
	first := scanSuppression(r)
	if s.Cause != notifier.CauseInvalidAddress || !s.Since.After(first.Since) {
		return first, nil
	}
	first.Since, first.Evidence, first.By, first.At = s.Since, s.Evidence, s.By, s.At
	_, err := w.exec(move, toMicros(s.Since), s.Evidence, s.By, toMicros(s.At), first.ID)
	return first, err
}

func scanSuppression(r row) notifier.Suppression {
	return notifier.Suppression{
		ID: r.str(0), Tenant: r.str(1), Address: notifier.Address{Value: r.str(2)}, Recipient: r.str(3), Channel: notifier.Channel(r.str(4)),
		Type: r.str(5), Cause: notifier.SuppressionCause(r.str(6)), Evidence: r.str(7), By: r.str(8), At: r.time(9), Since: r.time(10),
		EndedAt: r.time(11), EndedBy: r.str(12), EndedWhy: r.str(13),
	}
}

// markSuppressed sets d.Suppressed and d.Cause if a suppression matches d. names holds the hashes of d's recipient and
// address. The query is skipped if the in-memory filter rules them out.
func (w *writer) markSuppressed(d *notifier.Leased, names ...ledger.Entry) error {
	const find = `SELECT ` + suppressionColumns + ` FROM suppression s WHERE s.subject = ? AND s.ended_at = 0`
	if d.Terms.Fanout { // see Suppression.Matches
		names = append(names, ledger.RecipientEntry(d.Tenant, notifier.Folded(d.Recipient)))
	}
	if w.suppressions.excludesAll(names...) {
		return nil
	}
	for _, subject := range d.EverySubject() {
		err := w.forEachRow(find, func(r row) error {
			reach.MarkSuppressed(d, new(scanSuppression(r)))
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
		s = scanSuppression(r)
		return nil
	})
	if err != nil {
		return notifier.Suppression{}, false, fmt.Errorf("end the suppression: %w", err)
	}
	return s, ended, nil
}

// Suppressions returns up to f.Limit suppressions, newest first.
func (l *Ledger) Suppressions(ctx context.Context, f notifier.SuppressionFilter) (out []notifier.Suppression, err error) {
	const (
		begin = `SELECT ` + suppressionColumns + ` FROM suppression s WHERE s.tenant = ?`
		rest  = ` AND ? IN ('', s.channel) AND ? IN ('', s.type) AND ? IN ('', s.cause) AND (? = '' OR s.id < ?) ORDER BY s.id DESC LIMIT ?`
	)
	text, args := begin+` AND s.ended_at = 0`, []any{f.Tenant}
	if f.Ended {
		text = begin + ` AND s.ended_at <> 0`
	}
	if subjects := f.EverySubject(); len(subjects) > 0 {
		text += ` AND s.subject IN (?` + strings.Repeat(`, ?`, len(subjects)-1) + `) AND (s.cause <> 'invalid_address' OR s.subject <> ?)`
		for _, subject := range append(subjects, reach.OtherSubject(&f)) {
			args = append(args, subject)
		}
	}
	args = append(args, string(f.Channel), f.Type, string(f.Cause), f.Before, f.Before, f.Limit)
	err = queryEachRow(ctx, l.reads, text+rest, func(scan func(...any) error) error {
		var s notifier.Suppression
		var at, since, ended int64
		err := scan(&s.ID, &s.Tenant, &s.Address.Value, &s.Recipient, &s.Channel, &s.Type, &s.Cause, &s.Evidence, &s.By, &at, &since, &ended, &s.EndedBy, &s.EndedWhy)
		s.At, s.Since, s.EndedAt = fromMicros(at), fromMicros(since), fromMicros(ended)
		out = append(out, s)
		return err
	}, args...)
	if err != nil {
		return nil, fmt.Errorf("list the suppressions: %w", err)
	}
	return out, nil
}

// HasChoice reports whether RecordChoice was called with digest. It is meant for the delivery engine.
func (l *Ledger) HasChoice(ctx context.Context, digest string) (found bool, err error) {
	err = l.reads.QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM choice WHERE digest = ?)`, digest).Scan(&found)
	return found, err
}

// RecordChoice records that a provider's report of an opt-out or opt-in was applied. It is meant for the delivery engine.
func (l *Ledger) RecordChoice(ctx context.Context, digest string) error {
	return l.writeAndWait(ctx, func(w *writer) error {
		_, err := w.exec(`INSERT INTO choice (digest) VALUES (?) ON CONFLICT DO NOTHING`, digest)
		return err
	})
}
