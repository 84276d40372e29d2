package sqlite

import (
	"cmp"
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// AddConsents stores opt-outs and opt-ins in one commit. It is idempotent.
func (l *Ledger) AddConsents(ctx context.Context, all []ledger.Consent) error {
	if len(all) == 0 {
		return nil
	}
	return l.write(ctx, "store consent", func(w *writer) error {
		if err := w.insertConsents(all); err != nil {
			return err
		}
		return w.addChange(&journal.Change{Consents: all})
	})
}

func (w *writer) insertConsents(all []ledger.Consent) error {
	return applyEach(all, func(c ledger.Consent) error {
		c.StoredAt = cmp.Or(c.StoredAt, w.now)
		w.suppressions.addConsent(c.Address)
		return w.insertConsent(&c)
	})
}

func (c *conn) insertConsent(x *ledger.Consent) error {
	const insert = `INSERT INTO consent (subject, ` + ledger.ConsentColumns + `) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)` + ledger.OnConsentConflictSQL
	_, err := c.exec(insert, ledger.ConsentSubject(x.Address), string(x.Kind), string(x.Channel), x.Address, x.Account, x.Sender, x.List,
		x.Topic, x.Tenant, x.Status, toMicros(x.ChosenAt), toMicros(x.StoredAt))
	return err
}

// Consents returns the opt-outs and opt-ins of all spellings of an address, the last stored first.
func (l *Ledger) Consents(ctx context.Context, ch notifier.Channel, address string) ([]ledger.Consent, error) {
	const read = `SELECT ` + ledger.ConsentColumns + ` FROM consent WHERE subject = ? AND channel = ? ORDER BY stored_at DESC, chosen_at DESC`
	return queryAll(ctx, l.urgentReads, "read consent", read, func(c *ledger.Consent, scan func(...any) error) error {
		var chosen, stored int64
		err := scan(&c.Kind, &c.Channel, &c.Address, &c.Account, &c.Sender, &c.List, &c.Topic, &c.Tenant, &c.Status, &chosen, &stored)
		c.ChosenAt = fromMicros(chosen)
		c.StoredAt = fromMicros(stored)
		return err
	}, ledger.ConsentSubject(address), string(ch))
}

// markReplied sets d.Replied. The query is skipped if the in-memory filter rules out a consent.
func (w *writer) markReplied(d *ledger.Leased) error {
	if d.Lane.Channel != notifier.ChannelSMS || w.suppressions.excludesConsent(d.Address.Value) {
		return nil
	}
	r, err := w.queryRow(`SELECT 1 FROM consent WHERE subject = ? LIMIT 1`, ledger.ConsentSubject(d.Address.Value))
	d.Replied = r != nil
	return err
}
