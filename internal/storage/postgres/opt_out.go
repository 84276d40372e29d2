package postgres

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
)

// optOutKeySQL is the expression of the index suppression_opt_out.
const optOutKeySQL = `(CASE WHEN address COLLATE "C" ~ '[^-0-9A-Za-z@+_.() ]' THEN ''
	WHEN channel = 'sms' THEN right(translate(address, ' -.()', ''), 6) ELSE lower(trim(address) COLLATE "C") END)`

// ProviderOptOuts returns the active opt-outs that providers have reported for an address, in all tenants, and possibly
// some for other addresses.
func (l *Ledger) ProviderOptOuts(ctx context.Context, ch notifier.Channel, address string) ([]notifier.Suppression, error) {
	// The ORDER BY forces the index, as in activeBySubject.
	const from = `(SELECT '' UNION SELECT ` + optOutKeySQL + ` FROM (VALUES ($1::text, $2::text)) AS given(channel, address)) AS wanted(key)
		CROSS JOIN LATERAL (SELECT * FROM suppression WHERE ended_at IS NULL AND placed_by = 'provider' AND cause IN ('stop', 'unsubscribe')
			AND ` + optOutKeySQL + ` = wanted.key ORDER BY since OFFSET 0) s WHERE s.channel = $1`
	return listSuppressions(ctx, l.urgentReads, from, ch, sanitizeText(address))
}

// EndProviderOptOut ends a suppression unless a person has taken it over, and reports whether it did.
func (l *Ledger) EndProviderOptOut(ctx context.Context, id, why string) (ended bool, err error) {
	// The conditions are opaque to the planner, so that it uses the primary key and not a partial index.
	const end = `WITH p AS (UPDATE suppression SET ended_at = ` + sqlNow + `, ended_by = placed_by, ended_why = $3
		WHERE id = $2 AND (ended_at IS NULL AND placed_by = 'provider') IS TRUE RETURNING id), ` + journalSuppressionsSQL + ` SELECT FROM p`
	tag, err := l.hot.Exec(ctx, end, l.clockArgument(), id, sanitizeText(why))
	if err != nil {
		return false, err
	}
	l.commits.Add(1)
	return tag.RowsAffected() > 0, nil
}

// HasChoice reports whether RecordChoice was called with digest.
func (l *Ledger) HasChoice(ctx context.Context, digest string) (found bool, err error) {
	err = l.urgentReads.QueryRow(ctx, `SELECT EXISTS (SELECT 1 FROM choice WHERE digest = $1)`, digest).Scan(&found)
	return found, err
}

// RecordChoice records that a provider's report of an opt-out or opt-in was applied.
func (l *Ledger) RecordChoice(ctx context.Context, digest string) error {
	return l.execWithChange(ctx, &journal.Change{Reports: []string{digest}}, `INSERT INTO choice (digest) VALUES ($1) ON CONFLICT DO NOTHING`, digest)
}
