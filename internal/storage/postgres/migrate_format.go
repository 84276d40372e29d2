package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/convert"
)

// This file holds the Go code of the migration 0029_format.sql.

// ErrNodesRunning reports that a migration must wait until all nodes have stopped.
var ErrNodesRunning = errors.New("a node is using the ledger, and cannot run on the new schema: stop all nodes, and rerun the command")

// nodeWatch is how long requireStoppedNodes waits for a sign of a node. A running node reads the queue every second.
const nodeWatch = 2500 * time.Millisecond

// requireStoppedNodes fails if a node is running. It locks the queue, and watches whether any client waits for it. Unlike
// the list of connections, that is not misled by a pooler, or by another ledger in the same database. A node that is
// missed, such as a frozen one, fails every statement that would send or store a choice once the migration has committed.
func requireStoppedNodes(ctx context.Context, c *pgx.Conn) error {
	const (
		checkOwner = `SELECT pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = 'q'::regclass`
		lock       = `LOCK TABLE q`
		isAwaited  = `SELECT EXISTS (SELECT FROM pg_locks WHERE relation = 'q'::regclass AND NOT granted
			AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))`
	)
	var isOwner bool
	if err := c.QueryRow(ctx, checkOwner).Scan(&isOwner); err != nil {
		return fmt.Errorf("find the ledger's queue: %w", err)
	}
	if !isOwner { // before anyone stops a node in vain
		return fmt.Errorf("%w: only the role that owns the ledger's tables can migrate them", ErrNotOwner)
	}
	return inTransactionWithLock(ctx, c, lock, func(tx pgx.Tx) error {
		for began := time.Now(); time.Since(began) < nodeWatch; {
			var awaited bool
			if err := tx.QueryRow(ctx, isAwaited).Scan(&awaited); err != nil {
				return fmt.Errorf("look for running nodes: %w", err)
			}
			if awaited {
				return ErrNodesRunning
			}
			select {
			case <-time.After(20 * time.Millisecond):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return nil
	})
}

// convertSuppressions applies convert.Suppressions to every row.
func convertSuppressions(ctx context.Context, tx pgx.Tx) error {
	const (
		read   = `SELECT ` + suppressionColumns + ` FROM suppression s WHERE id > $1 ORDER BY id LIMIT $2`
		update = `UPDATE suppression s SET (subject, nid, ordinal, account, sender, list, topic, refusal, spares_codes) =
				(x.subject, x.nid, x.ordinal, x.account, x.sender, x.list, x.topic, x.refusal, x.spares_codes)
			FROM ` + suppressionArraysSQL + ` WHERE s.id = x.id AND s.id > $1 AND s.id <= $21`
	)
	for after := ""; ; {
		stored, err := readSuppressions(ctx, tx, read, after, convert.PageSize)
		if err != nil || len(stored) == 0 {
			return err
		}
		rows := make([]convert.Row, len(stored))
		for i, s := range stored {
			rows[i] = convert.Row{Suppression: s.Suppression, StoredSubject: s.subject}
		}
		changed, consents := convert.Suppressions(rows)
		last := stored[len(stored)-1].ID
		var columns suppressionColumnArrays
		for i := range changed {
			columns.add(changed[i].ID, &changed[i])
		}
		if _, err := tx.Exec(ctx, update, append(columns.args(after), last)...); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, addConsentsSQL, consentArgs(nil, consents)...); err != nil {
			return err
		}
		after = last
	}
}
