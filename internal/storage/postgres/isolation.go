package postgres

import (
	"cmp"
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// readCommitted is the isolation level that the ledger's statements assume. At a stricter level, a statement would miss
// the rows committed while it waited for a lock, and concurrent writes would fail.
var readCommitted = pgx.TxOptions{IsoLevel: pgx.ReadCommitted}

// executor runs statements and batches, each in its own transaction.
type executor interface {
	querier
	SendBatch(context.Context, *pgx.Batch) pgx.BatchResults
}

// isolate makes db use READ COMMITTED. The session's default does that, unless the pooler discards sessions.
func (p pooler) isolate(db executor) executor {
	if p == poolsTransactions {
		return isolatingExecutor{db}
	}
	return db
}

// isolatingExecutor sets the isolation level in the transaction of each statement. It sends both in one batch, which
// takes no additional round trip.
type isolatingExecutor struct{ db executor }

func (e isolatingExecutor) SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults {
	// Unlike SET TRANSACTION, this form logs no warning outside BEGIN. It too ends with the transaction.
	set := []*pgx.QueuedQuery{{SQL: `SET transaction_isolation = 'read committed'`}}
	results := e.db.SendBatch(ctx, &pgx.Batch{QueuedQueries: append(set, b.QueuedQueries...)})
	_, _ = results.Exec() // later results repeat an error
	return results
}

func (e isolatingExecutor) send(ctx context.Context, sql string, args []any) pgx.BatchResults {
	return e.SendBatch(ctx, &pgx.Batch{QueuedQueries: []*pgx.QueuedQuery{{SQL: sql, Arguments: args}}})
}

func (e isolatingExecutor) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	results := e.send(ctx, sql, args)
	tag, err := results.Exec()
	return tag, cmp.Or(err, results.Close())
}

func (e isolatingExecutor) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return batchRow{e.send(ctx, sql, args)}
}

func (e isolatingExecutor) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	r := &batchRows{results: e.send(ctx, sql, args)}
	var err error
	if r.Rows, err = r.results.Query(); err != nil {
		r.Close()
	}
	return r, err
}

// batchRow and batchRows hold the last result of a batch. They close the batch, and report an error of its commit.
type (
	batchRow  struct{ results pgx.BatchResults }
	batchRows struct {
		pgx.Rows
		results pgx.BatchResults
		commit  error
	}
)

func (r batchRow) Scan(to ...any) error {
	err := r.results.QueryRow().Scan(to...)
	return cmp.Or(r.results.Close(), err)
}

func (r *batchRows) Next() bool {
	more := r.Rows.Next()
	if !more {
		r.Close()
	}
	return more
}

func (r *batchRows) Close() {
	if r.results != nil {
		r.Rows.Close()
		r.commit, r.results = r.results.Close(), nil
	}
}

func (r *batchRows) Err() error { return cmp.Or(r.Rows.Err(), r.commit) }
