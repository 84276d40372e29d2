package postgres

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/convert"
	"github.com/notifier/notifier/internal/storage/deadclient"
)

//go:embed schema/*.sql
var schema embed.FS

// ErrSchema reports that the database schema is incompatible with this release.
var ErrSchema = errors.New("incompatible ledger schema")

// oldestNode is the schema version of the oldest release that can run on this release's schema. Each migration records
// it. It is normally the last release's version, so that the migration can precede a rolling upgrade.
const oldestNode = 29

const versionTable = `CREATE TABLE IF NOT EXISTS schema_version (
	version int PRIMARY KEY, name text NOT NULL, applied_at timestamptz NOT NULL DEFAULT clock_timestamp())`

// Migrate applies pending migrations, each in its own transaction, and returns their
// names. It then revokes the access of PUBLIC and of Supabase's public roles, and creates missing
// indexes on existing tables. Concurrent calls are serialized.
//
// Migrate fails if a node runs that could not use the new schema.
//
// Like Open, it accepts the next release's schema, so that a deployment that always migrates can restart or roll back
// during an upgrade. It then changes nothing, because missing indexes are the newer release's to build.
func Migrate(ctx context.Context, url string) (applied []string, err error) {
	return MigrateWithProgress(ctx, url, func(string) {})
}

// MigrateWithProgress is like Migrate, and calls progress with the name of each step that changes an existing ledger.
func MigrateWithProgress(ctx context.Context, url string, progress func(step string)) (applied []string, err error) {
	c, err := connectForMigration(ctx, url)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Close(context.WithoutCancel(ctx))) }()
	turn, err := lockMigrations(ctx, url)
	if err != nil {
		return nil, fmt.Errorf("wait for another migration: %w", err)
	}
	defer func() { err = errors.Join(err, turn.Close(context.WithoutCancel(ctx))) }()
	names, err := fs.Glob(schema, "schema/*.sql")
	if err != nil {
		return nil, err
	}
	seen, err := readSchemaVersion(ctx, c)
	switch {
	case err != nil:
		return nil, err
	case seen > len(names):
		return nil, checkSchemaVersion(ctx, c)
	case seen == len(names):
		return nil, completeSchema(ctx, c) // needs no privileges unless something is missing
	}
	if seen == 0 {
		progress = func(string) {}
	}
	if seen > 0 && seen < oldestNode {
		progress("checking that no node is running")
		if err := requireStoppedNodes(ctx, c); err != nil {
			return nil, err
		}
	}
	if _, err := c.Exec(ctx, versionTable); err != nil {
		return nil, fmt.Errorf("create schema version table: %w", err)
	}
	for i, name := range names[seen:] {
		if err := applyMigration(ctx, c, seen+i+1, name, progress); err != nil {
			return applied, fmt.Errorf("apply migration %s: %w", name, withMigrationAdvice(err))
		}
		applied = append(applied, name)
	}
	return applied, completeSchema(ctx, c)
}

// CheckConnection connects as Migrate does, and changes nothing.
func CheckConnection(ctx context.Context, url string) error {
	c, err := connectForMigration(ctx, url)
	if err != nil {
		return err
	}
	return c.Close(ctx)
}

// completeSchema makes the changes that no migration contains. Both steps are idempotent.
func completeSchema(ctx context.Context, c *pgx.Conn) error {
	if err := revokePublicAccess(ctx, c); err != nil {
		return err
	}
	return addIndexes(ctx, c)
}

// lockMigrations waits for the migration lock, which is held until the returned connection closes.
//
// The lock belongs to an otherwise idle transaction, so a pooler pins the server connection and cannot
// reuse it with the lock held. The lock is polled, because the holder's CREATE INDEX CONCURRENTLY
// would deadlock with a statement that blocks on it.
func lockMigrations(ctx context.Context, url string) (_ *pgx.Conn, err error) {
	const try = `SELECT pg_try_advisory_xact_lock(hashtextextended('notifier migrations', 0))`
	c, err := connectWithoutSettings(ctx, url, "notifier migrate")
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.Close(context.WithoutCancel(ctx)))
		}
	}()
	deadclient.FreeLocks(ctx, c)
	// The transaction is idle for the whole migration.
	if _, err := c.Exec(ctx, `BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = 0`); err != nil {
		return nil, err
	}
	for {
		var mine bool
		if err := c.QueryRow(ctx, try).Scan(&mine); err != nil {
			return nil, err
		}
		if mine {
			return c, nil
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// applyMigration runs the nth migration in one transaction, so that an interrupted one changes nothing.
func applyMigration(ctx context.Context, c *pgx.Conn, n int, name string, progress func(step string)) error {
	text, err := schema.ReadFile(name)
	if err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, c, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, withoutTimeoutsSQL); err != nil {
			return err
		}
		for _, step := range convert.Steps(string(text)) {
			if step.Name != "" {
				progress(step.Name)
			}
			if err := applyStep(ctx, tx, step); err != nil {
				return err
			}
		}
		if _, err := tx.Exec(ctx, `INSERT INTO schema_version (version, name) VALUES ($1, $2)`, n, name); err != nil || n < oldestNode {
			return err
		}
		_, err := tx.Exec(ctx, `UPDATE schema_version SET oldest_node = $2 WHERE version = $1`, n, oldestNode)
		return err
	})
}

// withoutTimeoutsSQL lifts the limits that a role or a managed service may set, for the current transaction.
const withoutTimeoutsSQL = `SELECT set_config(name, '0', true) FROM pg_settings
	WHERE name IN ('statement_timeout', 'lock_timeout', 'idle_in_transaction_session_timeout', 'transaction_timeout')`

func applyStep(ctx context.Context, tx pgx.Tx, step convert.Step) error {
	if _, err := tx.Exec(ctx, step.SQL); err != nil || step.Name != convert.SuppressionsStep {
		return err
	}
	return convertSuppressions(ctx, tx)
}

func withMigrationAdvice(err error) error {
	switch sqlState(err) {
	case outOfMemory:
		return fmt.Errorf("%w; the migration locks every day's partitions: raise max_locks_per_transaction to 512 or more, restart Postgres and rerun the command", err)
	case duplicateTable:
		return fmt.Errorf("%w; the ledger needs that name in its schema: move the other table to another schema, and rerun the command", err)
	}
	return err
}

// readSchemaVersion returns the number of applied migrations. It counts them by name, because a ledger that has not been
// migrated yet has other rows and versions.
func readSchemaVersion(ctx context.Context, db querier) (seen int, err error) {
	err = db.QueryRow(ctx, `SELECT count(*) FROM schema_version WHERE name LIKE 'schema/%'`).Scan(&seen)
	if sqlState(err) == undefinedTable {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read the schema's version: %w", err)
	}
	return seen, nil
}

// checkSchema rejects a schema on which a node cannot start.
func checkSchema(ctx context.Context, db querier) error {
	if err := checkStartupTablesVisible(ctx, db); err != nil {
		return err
	}
	return checkSchemaVersion(ctx, db)
}

// checkSchemaVersion rejects a schema that is older than this release's, or on which this release may not run.
func checkSchemaVersion(ctx context.Context, db querier) error {
	names, err := fs.Glob(schema, "schema/*.sql")
	if err != nil {
		return err
	}
	seen, err := readSchemaVersion(ctx, db)
	switch {
	case err != nil || seen == len(names):
		return err
	case seen < len(names):
		return fmt.Errorf(`%w: it is at version %d and this notifier needs %d: run "notifier migrate"`, ErrSchema, seen, len(names))
	}
	var oldest int
	if err := db.QueryRow(ctx, `SELECT max(oldest_node) FROM schema_version`).Scan(&oldest); err != nil {
		return fmt.Errorf("read the schema's version: %w", err)
	}
	if oldest > len(names) {
		return schemaTooNewError(seen, len(names))
	}
	return nil
}

// checkSchemaIsNotNewer rejects the next release's schema too.
func checkSchemaIsNotNewer(ctx context.Context, db querier) error {
	names, err := fs.Glob(schema, "schema/*.sql")
	if err != nil {
		return err
	}
	seen, err := readSchemaVersion(ctx, db)
	if err == nil && seen > len(names) {
		return schemaTooNewError(seen, len(names))
	}
	return err
}

func schemaTooNewError(have, own int) error {
	return fmt.Errorf("%w: a newer release has migrated it from version %d to %d: upgrade notifier to that release", ErrSchema, own, have)
}

// inTransactionWithLock runs statements that need an exclusive lock, and then calls then, if it is set, in the same
// transaction. It waits only briefly at a time, because all nodes queue up behind a waiting lock.
func inTransactionWithLock(ctx context.Context, c *pgx.Conn, statements string, then func(pgx.Tx) error) error {
	for range 60 {
		err := pgx.BeginFunc(ctx, c, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, `SET LOCAL lock_timeout = '250ms'; `+statements); err != nil || then == nil {
				return err
			}
			return then(tx)
		})
		if !isTransactionConflict(err) {
			return err
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return errors.New("a long transaction, such as a backup or vacuum, is using the queue: retry when it has ended")
}
