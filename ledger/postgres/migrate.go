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
)

//go:embed schema/*.sql
var schema embed.FS

// ErrSchema reports that the database schema is incompatible with this release.
var ErrSchema = errors.New("incompatible ledger schema")

// releases says how many migrations there were at each release.
var releases = []int{9, 12, 19}

// versionOf is the number under which the n-th migration is recorded. A release runs
// on its own schema and on that of the next one, so that migrating may come before
// rolling. It tells them apart by the highest number that there is. So all that is new
// since a release raises that by one: the first migration is recorded under the next
// number, and those after it below 0.
func versionOf(n int) int {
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
// names. It then creates missing indexes on existing tables. Concurrent calls are
// serialized. A new ledger does not need FinishUpgrade.
func Migrate(ctx context.Context, url string) (applied []string, err error) {
	c, err := connectForMigration(ctx, url)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Close(context.WithoutCancel(ctx))) }()
	turn, err := takeTurn(ctx, url)
	if err != nil {
		return nil, fmt.Errorf("wait for another migration: %w", err)
	}
	defer func() { err = errors.Join(err, turn.Close(context.WithoutCancel(ctx))) }()
	names, err := fs.Glob(schema, "schema/*.sql")
	if err != nil {
		return nil, err
	}
	seen, _, err := version(ctx, c)
	switch {
	case err != nil:
		return nil, err
	case seen > len(names):
		return nil, tooNew(seen, len(names))
	case seen == len(names):
		return nil, addIndexes(ctx, c) // none, most often: that takes no right to make anything
	}
	if _, err := c.Exec(ctx, versionTable); err != nil {
		return nil, fmt.Errorf("create schema version table: %w", err)
	}
	for i, name := range names[seen:] {
		if err := apply(ctx, c, seen+i+1, name); err != nil {
			return applied, fmt.Errorf("apply migration %s: %w", name, err)
		}
		applied = append(applied, name)
	}
	if seen == 0 {
		if err := lockOutEarlierReleases(ctx, c); err != nil {
			return applied, err
		}
	}
	return applied, addIndexes(ctx, c)
}

// takeTurn waits until nobody else migrates. The turn is over when the connection that
// it returns is closed, however that ends.
//
// The lock belongs to a transaction that does nothing else: a pooler keeps the server's
// connection to that for as long, and gives none back with the lock on it. It is asked
// for again and again: a statement that waits for it would be waited for by the indexes
// that its holder makes.
func takeTurn(ctx context.Context, url string) (_ *pgx.Conn, err error) {
	const (
		try = `SELECT pg_try_advisory_xact_lock(hashtextextended('notifier migrations', 0))`
		// A holder that is idle outside of a transaction is none of ours: releases
		// before this one left the lock behind in poolers.
		left = `SELECT a.pid FROM pg_locks l JOIN pg_stat_activity a ON a.pid = l.pid, hashtextextended('notifier migrations', 0) key
			WHERE l.locktype = 'advisory' AND l.granted AND l.objsubid = 1 AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database())
				AND (l.classid::bigint << 32 | l.objid::bigint) = key AND a.state = 'idle' AND a.state_change < clock_timestamp() - $1 * interval '1 second'`
	)
	c, err := plainly(ctx, url, "notifier migrate")
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.Close(context.WithoutCancel(ctx)))
		}
	}()
	// It waits for as long as the migration takes.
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
		var holder int
		switch err := c.QueryRow(ctx, left, leftBehind.Seconds()).Scan(&holder); {
		case err == nil:
			return nil, fmt.Errorf("a pooled connection still holds the lock of an earlier migration: run SELECT pg_terminate_backend(%d), then retry", holder)
		case !errors.Is(err, pgx.ErrNoRows):
			return nil, err
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// leftBehind is how long a connection with the lock does nothing before nobody migrates
// by it any more.
const leftBehind = 5 * time.Second

// apply runs the statements of one embedded file, the n-th.
func apply(ctx context.Context, c *pgx.Conn, n int, name string) error {
	text, err := schema.ReadFile(name)
	if err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, c, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, string(text)); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, `INSERT INTO schema_version (version, name) VALUES ($1, $2)`, versionOf(n), name)
		return err
	})
}

// version returns how many migrations a database has seen, and the highest number of them.
// It ignores finishedVersion.
func version(ctx context.Context, db querier) (seen, highest int, err error) {
	err = db.QueryRow(ctx, `SELECT count(*), coalesce(max(version), 0) FROM schema_version WHERE version < 1000`).Scan(&seen, &highest)
	if sqlState(err) == undefinedTable {
		return 0, 0, nil
	}
	if err != nil {
		return 0, 0, fmt.Errorf("read the schema's version: %w", err)
	}
	return seen, highest, nil
}

// checkSchema refuses a database that is older than this notifier, or newer than the
// next release.
func checkSchema(ctx context.Context, db querier) error {
	names, err := fs.Glob(schema, "schema/*.sql")
	if err != nil {
		return err
	}
	own := 0
	for i := range names {
		own = max(own, versionOf(i+1))
	}
	seen, highest, err := version(ctx, db)
	switch {
	case err != nil:
		return err
	case seen < len(names):
		return fmt.Errorf(`%w: it is at version %d and this notifier needs %d: run "notifier migrate"`, ErrSchema, seen, len(names))
	case highest > own+1:
		return tooNew(seen, len(names))
	}
	return nil
}

func tooNew(have, know int) error {
	return fmt.Errorf("%w: it is at version %d, but this notifier supports up to %d: upgrade notifier", ErrSchema, have, know)
}
