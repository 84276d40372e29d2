package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/transfer"
)

// errImportUnfinished is the error for a ledger without its link secret, with which no release can start.
var errImportUnfinished = errors.New(`a move into this ledger is running or was interrupted: let "notifier migrate -from" finish or rerun it; to abandon the move, recreate the database`)

// Import creates the schema at url and moves source into it. The ledger there must be empty, and no node may be
// connected. already is true if an earlier call committed the copy. It is meant for the migrate command.
//
// Import can be killed and repeated at any point. At most one of the two ledgers can be served at any time.
func Import(ctx context.Context, url string, source transfer.Source, o transfer.Options) (already bool, err error) {
	if _, err := Migrate(ctx, url); err != nil {
		return false, err
	}
	c, err := connectForMigration(ctx, url)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, c.Close(context.WithoutCancel(ctx))) }()
	// The source's rows would lack what the next release's migrations add to existing rows.
	if err := checkSchemaIsNotNewer(ctx, c); err != nil {
		return false, err
	}
	m := importer{conn: c, source: source, Options: o}
	if m.move, err = source.Move(ctx); err != nil {
		return false, err
	}
	err = m.whileEmpty(ctx, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `DELETE FROM link_secret`)
		return err
	})
	// Crash here or during the copy: only the source can be served, and a rerun copies its new state.
	if err == nil {
		err = m.prepareSchema(ctx, url)
	}
	if err == nil {
		err = m.whileEmpty(ctx, func(tx pgx.Tx) error {
			if err := m.copyTables(ctx, tx); err != nil {
				return err
			}
			// Crash after this, before the commit: neither can be served, and a rerun copies again.
			return source.RecordMove(ctx, m.move)
		})
	}
	if sqlState(err) == outOfMemory {
		err = fmt.Errorf("%w; a move locks every day's partitions: raise max_locks_per_transaction to 512 or more, restart Postgres and rerun the command", err)
	}
	if already = errors.Is(err, errImported); err != nil && !already {
		return false, err
	}
	// Crash here: only Postgres can be served. The last record prevents a second copy if Postgres is ever restored to
	// its empty state.
	m.move.Finished = true
	return already, source.RecordMove(ctx, m.move)
}

var errImported = errors.New("the ledger was already moved")

type importer struct {
	transfer.Options
	conn   *pgx.Conn
	source transfer.Source
	move   transfer.Move
}

// whileEmpty runs do in a transaction that excludes other imports, if the source may move into the ledger. It sets
// m.move.
func (m *importer) whileEmpty(ctx context.Context, do func(pgx.Tx) error) error {
	const (
		// The lock also waits for the commit of an import that was killed.
		lock = withoutTimeoutsSQL + `; SET LOCAL synchronous_commit = on; LOCK TABLE link_secret IN EXCLUSIVE MODE`
		// The moved ledger gets a new ID, because Redis may hold counts for either old one. Deriving it from both ties
		// an interrupted move to its destination.
		inspect = `SELECT ledger_id::text, md5(ledger_id::text || $1::text)::uuid::text, concat_ws(', ',
			(SELECT 'notifications' FROM notification LIMIT 1), (SELECT 'suppressions' FROM suppression LIMIT 1), (SELECT 'opt-outs' FROM consent LIMIT 1),
			(SELECT 'pauses' FROM pause LIMIT 1), (SELECT 'fan-outs' FROM fanout LIMIT 1), (SELECT 'entity versions' FROM entity LIMIT 1), (SELECT 'events' FROM event LIMIT 1)) FROM meta`
	)
	return pgx.BeginTxFunc(ctx, m.conn, readCommitted, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, lock); err != nil {
			return fmt.Errorf("lock the ledger, which only its owner can do: %w", err)
		}
		var id, next, leases string
		switch err := tx.QueryRow(ctx, inspect, m.source.ID()).Scan(&id, &next, &leases); {
		case err != nil:
			return fmt.Errorf("check whether the ledger is empty: %w", err)
		case m.move.LedgerID == id:
			return errImported
		case m.move.Finished || cmp.Or(m.move.LedgerID, next) != next:
			return fmt.Errorf("%w; if that database was lost or recreated, move a backup instead", m.move.Err())
		case leases != "":
			return fmt.Errorf("the ledger at %s already has %s: move into a new database", m.Destination, leases)
		}
		m.move = transfer.Move{Destination: m.Destination, LedgerID: next}
		if err := m.awaitNoNodes(ctx, tx); err != nil {
			return err
		}
		return do(tx)
	})
}

// awaitNoNodes fails if a node stays connected, because it would keep using the IDs and the secret that it has read.
func (m *importer) awaitNoNodes(ctx context.Context, tx pgx.Tx) error {
	const nodes = `SELECT string_agg(DISTINCT coalesce(host(client_addr), 'role ' || usename, 'unknown'), ', ') FROM pg_stat_activity
		WHERE datname = current_database() AND application_name ~ '^notifier(/[0-9]+)?( read)?$'`
	for began := time.Now(); !m.Force; {
		var clients *string
		if err := tx.QueryRow(ctx, nodes).Scan(&clients); err != nil || clients == nil {
			return err
		}
		if time.Since(began) > connectTimeout { // a closed connection takes a moment to disappear
			return fmt.Errorf("nodes are connected to %s (%s): stop them, or add -force if these are idle pooler connections", m.Destination, *clients)
		}
		if _, err := tx.Exec(ctx, `SELECT pg_sleep(0.1), pg_stat_clear_snapshot()`); err != nil {
			return err
		}
	}
	return nil
}

// prepareSchema creates the source's partitions, and installs the event triggers if it has a feed.
func (m *importer) prepareSchema(ctx context.Context, url string) error {
	days, err := m.source.Days(ctx)
	if err != nil {
		return fmt.Errorf("read the SQLite ledger: %w", err)
	}
	for _, day := range days { // one transaction for all days could run out of locks
		if _, err := m.conn.Exec(ctx, `SELECT make_partitions($1::date, $1::date)`, day.Format(time.DateOnly)); err != nil {
			return fmt.Errorf("create partitions: %w", err)
		}
	}
	return m.source.Read(ctx, "event_feed", func(feeds transfer.Rows) error {
		if first, err := feeds.Next(); first == nil || err != nil {
			return err
		}
		return CaptureEvents(ctx, url, true)
	})
}
