package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/typename"
)

// TypeHistory returns the names of the types that the ledger has run with, and their renames.
func (l *Ledger) TypeHistory(ctx context.Context) (typename.History, error) {
	return readTypeHistory(ctx, l.urgentReads)
}

func readTypeHistory(ctx context.Context, db querier) (typename.History, error) {
	h := typename.NewHistory()
	var name, former string
	var value, estimated bool
	rows, _ := db.Query(ctx, typename.ReadSQL) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&name, &former, &value, &estimated}, func() error {
		h.AddRow(name, former, value, estimated)
		return nil
	})
	if err != nil {
		return h, fmt.Errorf("read the names of types: %w", err)
	}
	return h, nil
}

// RecordNames applies a configuration to the TypeHistory, and adds its senders, in one commit. It is idempotent.
func (l *Ledger) RecordNames(ctx context.Context, types typename.Config, senders []ledger.AccountSender) error {
	const (
		turn    = `SELECT pg_advisory_xact_lock(hashtextextended('notifier names', 0))`
		setType = `INSERT INTO type_name (name, configured) VALUES ($1, $2)
			ON CONFLICT (name) DO UPDATE SET configured = excluded.configured, estimated = false`
		removeRename = `DELETE FROM type_rename WHERE type = $1 AND former = $2`
		addRename    = `INSERT INTO type_rename (type, former, declared) VALUES ($1, $2, $3)`
		addSender    = `INSERT INTO account_sender (channel, account, sender) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`
	)
	return l.write(ctx, "record the names of types and senders", func(tx pgx.Tx, _ time.Time) error {
		if _, err := tx.Exec(ctx, turn); err != nil {
			return err
		}
		h, err := readTypeHistory(ctx, tx)
		if err != nil {
			return err
		}
		changes := h.ChangesTo(h.Apply(types))
		statements := new(pgx.Batch)
		for name, configured := range changes.Types {
			statements.Queue(setType, name, configured)
		}
		for _, r := range changes.Removed {
			statements.Queue(removeRename, r.Type, r.Former)
		}
		for r, declared := range changes.Added {
			statements.Queue(addRename, r.Type, r.Former, declared)
		}
		for _, s := range senders {
			statements.Queue(addSender, s.Channel, s.Account, s.Sender)
		}
		return tx.SendBatch(ctx, statements).Close()
	})
}

// Senders returns the numbers and messaging services that an account has had.
func (l *Ledger) Senders(ctx context.Context, ch notifier.Channel, account string) ([]string, error) {
	rows, _ := l.urgentReads.Query(ctx, `SELECT sender FROM account_sender WHERE channel = $1 AND account = $2`, ch, account) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowTo[string])
}
