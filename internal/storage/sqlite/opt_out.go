package sqlite

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
)

// optOutKeySQL is the expression of the index suppression_opt_out.
const optOutKeySQL = `iif(address GLOB '*[^-0-9A-Za-z@+_.() ]*', '', iif(channel = 'sms',
	substr(replace(replace(replace(replace(replace(address, ' ', ''), '-', ''), '.', ''), '(', ''), ')', ''), -6), lower(trim(address))))`

// ProviderOptOuts returns the active opt-outs that providers have reported for an address, in all tenants, and possibly
// some for other addresses.
func (l *Ledger) ProviderOptOuts(ctx context.Context, ch notifier.Channel, address string) ([]notifier.Suppression, error) {
	const where = `ended_at = 0 AND placed_by = 'provider' AND cause IN ('stop', 'unsubscribe') AND +channel = ?1
		AND ` + optOutKeySQL + ` IN ('', (SELECT ` + optOutKeySQL + ` FROM (SELECT ?1 AS channel, ?2 AS address)))`
	return listSuppressions(ctx, l.urgentReads, `suppression_opt_out`, where, string(ch), address)
}

// EndProviderOptOut ends a suppression unless a person has taken it over, and reports whether it did.
func (l *Ledger) EndProviderOptOut(ctx context.Context, id, why string) (ended bool, err error) {
	const end = `UPDATE suppression SET ended_at = ?, ended_by = placed_by, ended_why = ? WHERE id = ? AND ended_at = 0 AND placed_by = 'provider'`
	err = l.writeAndWait(ctx, func(w *writer) error {
		n, err := w.exec(end, toMicros(w.now), why, id)
		if ended = n > 0; !ended {
			return err
		}
		return w.addSuppressionChange(id)
	})
	return err == nil && ended, err
}

// HasChoice reports whether RecordChoice was called with digest.
func (l *Ledger) HasChoice(ctx context.Context, digest string) (found bool, err error) {
	err = l.urgentReads.QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM choice WHERE digest = ?)`, digest).Scan(&found)
	return found, err
}

// RecordChoice records that a provider's report of an opt-out or opt-in was applied.
func (l *Ledger) RecordChoice(ctx context.Context, digest string) error {
	return l.writeAndWait(ctx, func(w *writer) error {
		if err := w.insertReport(digest); err != nil {
			return err
		}
		return w.addChange(&journal.Change{Reports: []string{digest}})
	})
}

func (w *writer) insertReport(digest string) error {
	_, err := w.exec(`INSERT INTO choice (digest) VALUES (?) ON CONFLICT DO NOTHING`, digest)
	return err
}
