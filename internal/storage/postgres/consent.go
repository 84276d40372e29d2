package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// AddConsents stores opt-outs and opt-ins in one commit. It is idempotent.
func (l *Ledger) AddConsents(ctx context.Context, all []ledger.Consent) error {
	if len(all) == 0 {
		return nil
	}
	if err := l.execWithChange(ctx, &journal.Change{Consents: all}, addConsentsSQL, consentArgs(l.clockArgument(), all)...); err != nil {
		return fmt.Errorf("store consent: %w", err)
	}
	l.recordWrite(writtenRow{consent: ledger.ConsentSubject(all[0].Address), chosenAt: all[0].ChosenAt})
	return nil
}

// addConsentsSQL inserts in key order, so that concurrent statements cannot deadlock.
const addConsentsSQL = `INSERT INTO consent (subject, ` + ledger.ConsentColumns + `)
	SELECT DISTINCT ON (subject, channel, kind, account, sender, list, topic, tenant)
		subject, kind, channel, address, account, sender, list, topic, tenant, status, chosen_at, coalesce(stored_at, ` + sqlNow + `)
	FROM unnest($2::text[], $3::text[], $4::text[], $5::text[], $6::text[], $7::text[], $8::text[], $9::text[], $10::text[], $11::text[],
		$12::timestamptz[], $13::timestamptz[]) AS x(subject, ` + ledger.ConsentColumns + `)
	ORDER BY subject, channel, kind, account, sender, list, topic, tenant, chosen_at DESC` + ledger.OnConsentConflictSQL

func consentArgs(now *time.Time, all []ledger.Consent) []any {
	var words [10][]string
	var chosen, stored []*time.Time
	for i := range all {
		c := &all[i]
		for j, word := range []string{ledger.ConsentSubject(c.Address), string(c.Kind), string(c.Channel), c.Address, c.Account, c.Sender, c.List, c.Topic, c.Tenant, c.Status} {
			words[j] = append(words[j], sanitizeText(word))
		}
		chosen = append(chosen, &c.ChosenAt)
		stored = append(stored, zeroToNull(c.StoredAt))
	}
	args := []any{now}
	for _, column := range words {
		args = append(args, column)
	}
	return append(args, chosen, stored)
}

// Consents returns the opt-outs and opt-ins of all spellings of an address, the last stored first.
func (l *Ledger) Consents(ctx context.Context, ch notifier.Channel, address string) ([]ledger.Consent, error) {
	const read = `SELECT ` + ledger.ConsentColumns + ` FROM consent WHERE subject = $1 AND channel = $2 ORDER BY stored_at DESC, chosen_at DESC`
	all, err := queryRows[ledger.Consent](ctx, l.urgentReads, read, ledger.ConsentSubject(address), ch)
	if err != nil {
		return nil, fmt.Errorf("read consent: %w", err)
	}
	for i := range all {
		all[i].ChosenAt = all[i].ChosenAt.UTC()
		all[i].StoredAt = all[i].StoredAt.UTC()
	}
	return all, nil
}

// withConsent is an SQL fragment that keeps those of a set of subjects that have a consent.
const withConsent = ` AS wanted(name) CROSS JOIN LATERAL (SELECT FROM consent c WHERE c.subject = wanted.name LIMIT 1) c`

// replySubjects returns the consent subjects of the SMS among the deliveries. See ledger.Leased.Replied.
func replySubjects(of []*notifier.Delivery) (subjects []string) {
	for _, d := range of {
		if d.Lane.Channel == notifier.ChannelSMS {
			subjects = append(subjects, ledger.ConsentSubject(d.Address.Value))
		}
	}
	return subjects
}

// findReplies returns those of the deliveries' replySubjects that have a consent.
func findReplies(ctx context.Context, db querier, of []*notifier.Delivery) (map[string]bool, error) {
	subjects := replySubjects(of)
	if len(subjects) == 0 {
		return nil, nil
	}
	found := map[string]bool{}
	var subject string
	rows, _ := db.Query(ctx, `SELECT name FROM unnest($1::text[])`+withConsent, subjects) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&subject}, func() error {
		found[subject] = true
		return nil
	})
	return found, err
}
