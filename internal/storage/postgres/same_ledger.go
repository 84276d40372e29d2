package postgres

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/jackc/pgx/v5"
)

// ErrUnreachable reports that ReachesAnotherLedger could not use the nodes' URL.
var ErrUnreachable = errors.New("the nodes' URL does not work")

// ReachesAnotherLedger reports whether nodeURL leads to a ledger, and ownerURL to another server, database or schema.
// Host names prove nothing behind a pooler, and copies of a ledger have the same ID. It therefore tests whether one
// connection sees an advisory lock of the other.
func ReachesAnotherLedger(ctx context.Context, nodeURL, ownerURL string) (another bool, err error) {
	const inspect = `SELECT pg_try_advisory_xact_lock($1), to_regclass('attempt_end') IS NOT NULL, (` + ledgerSchemaSQL + `)`
	owner, err := connectForMigration(ctx, ownerURL)
	if err != nil {
		return false, err
	}
	defer owner.Close(context.WithoutCancel(ctx))
	node, err := connectForMigration(ctx, nodeURL)
	if err != nil {
		return false, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	defer node.Close(context.WithoutCancel(ctx))
	err = pgx.BeginFunc(ctx, owner, func(tx pgx.Tx) error {
		var isElsewhere, hasLedger bool
		var ownerSchema, nodeSchema string
		key := rand.Int64()
		if err := tx.QueryRow(ctx, inspect, key).Scan(nil, nil, &ownerSchema); err != nil {
			return err
		}
		err := node.QueryRow(ctx, inspect, key).Scan(&isElsewhere, &hasLedger, &nodeSchema)
		another = hasLedger && (isElsewhere || nodeSchema != ownerSchema)
		return err
	})
	return another, err
}
