package sqlite

import (
	"context"
	"crypto/rand"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strconv"
	"time"

	"github.com/notifier/notifier/internal/storage/convert"
	"github.com/notifier/notifier/internal/storage/transfer"
)

//go:embed schema/*.sql
var schema embed.FS

// migrate applies pending migrations in one transaction, so that a crash leaves the file unchanged. It
// returns the ledger's ID. See settings for export.
func migrate(ctx context.Context, c *conn, now time.Time, export bool) (id string, err error) {
	names, err := fs.Glob(schema, "schema/*.sql")
	if err != nil {
		return "", err
	}
	if _, err := c.exec("BEGIN IMMEDIATE"); err != nil {
		return "", fmt.Errorf("begin the migration: %w", err)
	}
	defer func() {
		if err != nil {
			_, undo := c.exec("ROLLBACK")
			err = errors.Join(err, undo)
		}
	}()
	v, err := c.queryRow("PRAGMA user_version")
	if err != nil {
		return "", fmt.Errorf("read the schema's version: %w", err)
	}
	seen := int(v.int(0) % movedVersion)
	moved := int(v.int(0)) - seen
	switch {
	case moved > 0 && !export:
		r, err := c.queryRow(movedSQL)
		if err != nil || r == nil {
			return "", fmt.Errorf("read where the ledger was moved: %w", errOrMissing(err))
		}
		return "", transfer.Move{Destination: r.str(0), Finished: r.int(2) != 0}.Err()
	case seen == 0 && export:
		return "", errNoLedger
	case seen > len(names):
		return "", newerSchemaError(seen, len(names))
	}
	for _, name := range names[seen:] {
		if err := applyMigration(ctx, c, name, seen > 0); err != nil {
			return "", fmt.Errorf("apply migration %s: %w", name, err)
		}
	}
	if _, err := c.exec("PRAGMA user_version = " + strconv.Itoa(moved+len(names))); err != nil {
		return "", fmt.Errorf("write the schema's version: %w", err)
	}
	if id, err = loadOrCreateLedgerID(c, now); err != nil {
		return "", fmt.Errorf("read the ledger's id: %w", err)
	}
	_, err = c.exec("COMMIT")
	return id, err
}

// applyMigration runs a migration's steps, and logs them if the ledger is not new.
func applyMigration(ctx context.Context, c *conn, name string, hasData bool) error {
	text, err := schema.ReadFile(name)
	if err != nil {
		return err
	}
	for _, step := range convert.Steps(string(text)) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if hasData && step.Name != "" {
			slog.Info("migrating the ledger", "step", step.Name)
		}
		err := c.execScript(step.SQL)
		if err == nil && step.Name == convert.SuppressionsStep {
			err = convertSuppressions(c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// convertSuppressions applies convert.Suppressions to every row.
func convertSuppressions(c *conn) error {
	const (
		read   = `SELECT ` + suppressionColumns + `, s.subject FROM suppression s WHERE id > ? ORDER BY id LIMIT ?`
		update = `UPDATE suppression SET (` + originColumns + `, subject) = (` + originValues + `, ?) WHERE id = ?`
	)
	for after := ""; ; {
		var rows []convert.Row
		err := c.forEachRow(read, func(r row) error {
			rows = append(rows, convert.Row{Suppression: scanSuppression(r), StoredSubject: r.str(len(r) - 1)})
			return nil
		}, after, int64(convert.PageSize))
		if err != nil || len(rows) == 0 {
			return err
		}
		changed, consents := convert.Suppressions(rows)
		for _, s := range changed {
			if _, err := c.exec(update, append(originArgs(&s.Origin), s.Subject(), s.ID)...); err != nil {
				return err
			}
		}
		for i := range consents {
			if err := c.insertConsent(&consents[i]); err != nil {
				return err
			}
		}
		after = rows[len(rows)-1].ID
	}
}

func newerSchemaError(version, supported int) error {
	return fmt.Errorf("the schema is at version %d, but this notifier supports up to %d: upgrade notifier", version, supported)
}

func loadOrCreateLedgerID(c *conn, now time.Time) (string, error) {
	const insert = `INSERT INTO meta (one, ledger_id, created_at) VALUES (1, ?, ?) ON CONFLICT DO NOTHING`
	var b [16]byte
	rand.Read(b[:])
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	fresh := fmt.Sprintf("%x-%x-%x-%x-%x", b[0:4], b[4:6], b[6:8], b[8:10], b[10:])
	if _, err := c.exec(insert, fresh, toMicros(now)); err != nil {
		return "", err
	}
	r, err := c.queryRow(`SELECT ledger_id FROM meta WHERE one = 1`)
	if err != nil {
		return "", err
	}
	return r.str(0), nil
}

// loadOrCreateLinkSecret returns the secret for unsubscribe links, and generates it on first use.
func loadOrCreateLinkSecret(c *conn) ([]byte, error) {
	fresh := make([]byte, 32)
	rand.Read(fresh)
	if _, err := c.exec(`INSERT INTO link_secret (one, secret) VALUES (1, ?) ON CONFLICT DO NOTHING`, fresh); err != nil {
		return nil, err
	}
	r, err := c.queryRow(`SELECT secret FROM link_secret WHERE one = 1`)
	if err != nil {
		return nil, err
	}
	return r.bytes(0), nil
}
