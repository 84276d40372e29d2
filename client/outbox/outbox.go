// Package outbox writes messages to a Postgres table within the application's own
// transaction. "notifier relay" forwards the committed rows, so a notification is
// created only if the transaction commits, and a crash cannot lose it.
//
// The package works with pgx and database/sql, and imports no driver.
package outbox

import (
	"context"
	"database/sql"
	_ "embed"
	"encoding/json"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
)

// Schema is the SQL that creates the notifier_outbox table if it does not exist.
//
//go:embed schema.sql
var Schema string

// maxMessageBytes is the size above which the relay dead-letters a row.
const maxMessageBytes = 256 << 10

const insertSQL = `INSERT INTO notifier_outbox (message) VALUES ($1::text::json)`

// Tx is the part of pgx.Tx that Insert uses. The compiler infers Tag.
type Tx[Tag any] interface {
	Exec(ctx context.Context, sql string, args ...any) (Tag, error)
}

// Insert adds a message to the outbox within a pgx transaction. It validates only the
// idempotency key and the size, at most 256 KiB of JSON including attachments. The server
// validates the rest when the relay forwards the row.
func Insert[Tag any](ctx context.Context, tx Tx[Tag], m client.Message) error {
	return insert(ctx, tx.Exec, &m)
}

// InsertSQL is like Insert for a database/sql transaction.
func InsertSQL(ctx context.Context, tx *sql.Tx, m client.Message) error {
	return insert(ctx, tx.ExecContext, &m)
}

func insert[R any](ctx context.Context, exec func(context.Context, string, ...any) (R, error), m *client.Message) error {
	if err := notifier.CheckKey(m.Key); err != nil {
		return fmt.Errorf("outbox: %w", err)
	}
	body, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("outbox: encode message: %w", err)
	}
	if len(body) > maxMessageBytes {
		return fmt.Errorf("outbox: the message has %d bytes, including attachments; the limit is %d", len(body), maxMessageBytes)
	}
	if _, err := exec(ctx, insertSQL, string(body)); err != nil {
		return fmt.Errorf("outbox: insert message: %w", err)
	}
	return nil
}
