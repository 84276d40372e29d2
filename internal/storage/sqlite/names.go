package sqlite

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/typename"
)

// TypeHistory returns the names of the types that the ledger has run with, and their renames.
func (l *Ledger) TypeHistory(ctx context.Context) (typename.History, error) {
	h := typename.NewHistory()
	err := queryEachRow(ctx, l.urgentReads, typename.ReadSQL, func(scan func(...any) error) error {
		var name, former string
		var value, estimated bool
		err := scan(&name, &former, &value, &estimated)
		h.AddRow(name, former, value, estimated)
		return err
	})
	if err != nil {
		return h, fmt.Errorf("read the names of types: %w", err)
	}
	return h, nil
}

// RecordNames applies a configuration to the TypeHistory, and adds its senders, in one commit. It is idempotent.
func (l *Ledger) RecordNames(ctx context.Context, types typename.Config, senders []ledger.AccountSender) error {
	const addSender = `INSERT INTO account_sender (channel, account, sender) VALUES (?, ?, ?) ON CONFLICT DO NOTHING`
	return l.write(ctx, "record the names of types and senders", func(w *writer) error {
		h := typename.NewHistory()
		err := w.forEachRow(typename.ReadSQL, func(r row) error {
			h.AddRow(r.str(0), r.str(1), r.bool(2), r.bool(3))
			return nil
		})
		if err != nil {
			return err
		}
		for _, s := range senders {
			if _, err := w.exec(addSender, string(s.Channel), s.Account, s.Sender); err != nil {
				return err
			}
		}
		return w.changeTypeHistory(h.ChangesTo(h.Apply(types)))
	})
}

func (w *writer) changeTypeHistory(changes typename.Changes) error {
	for name, configured := range changes.Types {
		if _, err := w.exec(`REPLACE INTO type_name (name, configured) VALUES (?, ?)`, name, configured); err != nil {
			return err
		}
	}
	for _, r := range changes.Removed {
		if _, err := w.exec(`DELETE FROM type_rename WHERE type = ? AND former = ?`, r.Type, r.Former); err != nil {
			return err
		}
	}
	for r, declared := range changes.Added {
		if _, err := w.exec(`INSERT INTO type_rename (type, former, declared) VALUES (?, ?, ?)`, r.Type, r.Former, declared); err != nil {
			return err
		}
	}
	return nil
}

// Senders returns the numbers and messaging services that an account has had.
func (l *Ledger) Senders(ctx context.Context, ch notifier.Channel, account string) ([]string, error) {
	const read = `SELECT sender FROM account_sender WHERE channel = ? AND account = ?`
	return queryAll(ctx, l.urgentReads, "read the account's senders", read, func(sender *string, scan func(...any) error) error {
		return scan(sender)
	}, string(ch), account)
}
