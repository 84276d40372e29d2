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
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/text/plainjson"
)

// Schema is the SQL that creates the notifier_outbox table if it does not exist. Applying it
// again does not lock the table. A new table is closed to the roles anon and authenticated,
// which Supabase exposes to the internet.
//
//go:embed schema.sql
var Schema string

// maxMessageBytes is the server's limit for a message without its attachments.
const maxMessageBytes = 256 << 10

const insertSQL = `INSERT INTO notifier_outbox (message) VALUES ($1::text::json)`

// Tx is the part of pgx.Tx that Insert uses. The compiler infers Tag.
type Tx[Tag any] interface {
	Exec(ctx context.Context, sql string, args ...any) (Tag, error)
}

// Insert adds a message to the outbox within a pgx transaction. It validates only the
// idempotency key and the size: at most 256 KiB of JSON and 10 MiB of attachments. The
// server validates the rest, including the policy's limit for attachments, when the relay
// forwards the row.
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
	body, err := encodeMessage(m)
	if err != nil {
		return fmt.Errorf("outbox: %w", err)
	}
	if _, err := exec(ctx, insertSQL, string(body)); err != nil {
		return fmt.Errorf("outbox: insert message: %w", err)
	}
	return nil
}

// encodeMessage returns m as JSON, or an error if it is too large for any policy.
func encodeMessage(m *client.Message) ([]byte, error) {
	files := 0
	for _, a := range m.Attachments {
		files += len(a.Content)
	}
	if files > notifier.MaxAttachmentBytes {
		return nil, fmt.Errorf("the attachments have %d bytes; the limit is %d", files, notifier.MaxAttachmentBytes)
	}
	withoutFiles := *m
	withoutFiles.Attachments = nil
	body, err := plainjson.Marshal(&withoutFiles)
	switch {
	case err != nil:
		return nil, fmt.Errorf("encode message: %w", err)
	case len(body) > maxMessageBytes:
		return nil, fmt.Errorf("the message has %d bytes without attachments; the limit is %d", len(body), maxMessageBytes)
	case len(m.Attachments) == 0:
		return body, nil
	}
	return plainjson.Marshal(m)
}
