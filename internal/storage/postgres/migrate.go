package postgres

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/deadclient"
)

//go:embed schema/*.sql
var schema embed.FS

// ErrSchema reports that the database schema is incompatible with this release.
var ErrSchema = errors.New("incompatible ledger schema")

// releases lists the number of migrations in each release.
var releases = []int{9, 12, 19, 21, 25, 26, 28}

// migrationVersion returns the version under which the nth migration is recorded.
//
// A release runs on its own schema and the next release's, so that migration can precede a rolling
// upgrade. It identifies a schema by its highest version, so each release must raise that by exactly
// one. A release's first migration gets the next version, and the others get negative ones.
func migrationVersion(n int) int {
	if n <= releases[0] {
		return n
	}
	if i := slices.Index(releases, n-1); i >= 0 {
		return releases[0] + i + 1
	}
	return -n
}

const versionTable = `CREATE TABLE IF NOT EXISTS schema_version (
	version int PRIMARY KEY, name text NOT NULL, applied_at timestamptz NOT NULL DEFAULT clock_timestamp())`

// Migrate applies pending migrations, each in its own transaction, and returns their
// names. It then revokes the access of PUBLIC and of Supabase's public roles, and creates missing
// indexes on existing tables. Concurrent calls are serialized.
//
// Like Open, it accepts the next release's schema, so that a deployment that always migrates can restart or roll back
// during an upgrade. It then changes nothing, because missing indexes are the newer release's to build.
func Migrate(ctx context.Context, url string) (applied []string, err error) {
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
	seen, _, err := readSchemaVersion(ctx, c)
	switch {
	case err != nil:
		return nil, err
	case seen > len(names):
		return nil, checkSchemaVersion(ctx, c)
	case seen == len(names):
		return nil, completeSchema(ctx, c) // needs no privileges unless something is missing
	}
	if _, err := c.Exec(ctx, versionTable); err != nil {
		return nil, fmt.Errorf("create schema version table: %w", err)
	}
	for i, name := range names[seen:] {
		if err := applyMigration(ctx, c, seen+i+1, name); err != nil {
			return applied, fmt.Errorf("apply migration %s: %w", name, err)
		}
		applied = append(applied, name)
	}
	return applied, completeSchema(ctx, c)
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

func applyMigration(ctx context.Context, c *pgx.Conn, n int, name string) error {
	text, err := schema.ReadFile(name)
	if err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, c, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, string(text)); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, `INSERT INTO schema_version (version, name) VALUES ($1, $2)`, migrationVersion(n), name)
		return err
	})
}

// readSchemaVersion returns the number of applied migrations and their highest version. It ignores the rows from
// version 898, which existing ledgers have because releases up to 0.21.0 recorded a finished upgrade with them.
func readSchemaVersion(ctx context.Context, db querier) (seen, highest int, err error) {
	err = db.QueryRow(ctx, `SELECT count(*), coalesce(max(version), 0) FROM schema_version WHERE version < 898`).Scan(&seen, &highest)
	if sqlState(err) == undefinedTable {
		return 0, 0, nil
	}
	if err != nil {
		return 0, 0, fmt.Errorf("read the schema's version: %w", err)
	}
	return seen, highest, nil
}

// checkSchema rejects a schema on which a node cannot start.
func checkSchema(ctx context.Context, db querier) error {
	if err := checkStartupTablesVisible(ctx, db); err != nil {
		return err
	}
	return checkSchemaVersion(ctx, db)
}

// checkSchemaVersion rejects a schema that is older than this release's, or newer than the next release's.
func checkSchemaVersion(ctx context.Context, db querier) error {
	names, err := fs.Glob(schema, "schema/*.sql")
	if err != nil {
		return err
	}
	own := 0
	for i := range names {
		own = max(own, migrationVersion(i+1))
	}
	seen, highest, err := readSchemaVersion(ctx, db)
	switch {
	case err != nil:
		return err
	case seen < len(names):
		return fmt.Errorf(`%w: it is at version %d and this notifier needs %d: run "notifier migrate"`, ErrSchema, seen, len(names))
	case highest > own+1:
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
	seen, _, err := readSchemaVersion(ctx, db)
	if err == nil && seen > len(names) {
		return schemaTooNewError(seen, len(names))
	}
	return err
}

func schemaTooNewError(have, own int) error {
	return fmt.Errorf("%w: a newer release has migrated it from version %d to %d: upgrade notifier to that release", ErrSchema, own, have)
}

// execWithLockRetry runs statements that need an exclusive lock. It waits only briefly at a time,
// because all nodes queue up behind a waiting lock.
func execWithLockRetry(ctx context.Context, c *pgx.Conn, statements string) error {
	for range 60 {
		err := pgx.BeginFunc(ctx, c, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, `SET LOCAL lock_timeout = '250ms'; `+statements)
			return err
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
