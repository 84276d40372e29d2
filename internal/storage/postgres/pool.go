package postgres

import (
	"context"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/notifier/notifier/internal/storage/job"
)

// pool is a connection pool whose transactions use READ COMMITTED, whatever the database's default. It runs statements
// itself, because pgxpool would fail them at the server's connection limit.
type pool struct {
	conns  *pgxpool.Pool
	pooler pooler
	limit  *connectionLimit
	// searches is the share for read-only transactions, which serve searches, reports and the event feed.
	searches poolShare
	// background is the share for periodic jobs and receipts.
	background poolShare
	// foreground is the share for all other work.
	foreground poolShare
}

func wrapPool(conns *pgxpool.Pool, by pooler) *pool {
	return &pool{
		conns:    conns,
		pooler:   by,
		limit:    &connectionLimit{conns: conns, turn: make(chan struct{}, 1), holdsLogins: by == poolsSessions},
		searches: newPoolShare(conns),
	}
}

// leavingOneConnection returns a pool with the connections of p, in which all work but periodic jobs counts as a search.
func (p *pool) leavingOneConnection() *pool {
	limited := *p
	limited.foreground = p.searches
	return &limited
}

// poolShare is a semaphore that makes one kind of slow work leave a connection for sending. A nil share is unlimited.
type poolShare chan struct{}

func newPoolShare(conns *pgxpool.Pool) poolShare {
	return make(poolShare, max(1, conns.Stat().MaxConns()-1))
}

// enter waits for room in the share. leave is idempotent.
func (s poolShare) enter(ctx context.Context) (leave func(), err error) {
	if s == nil {
		return func() {}, nil
	}
	select {
	case s <- struct{}{}:
		return sync.OnceFunc(func() { <-s }), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (p *pool) shareOf(ctx context.Context) poolShare {
	if job.IsBackground(ctx) {
		return p.background
	}
	return p.foreground
}

func (p *pool) Acquire(ctx context.Context) (pooledConn, error) {
	return p.acquireWithin(ctx, p.shareOf(ctx))
}

func (p *pool) acquireWithin(ctx context.Context, share poolShare) (pooledConn, error) {
	leave, err := share.enter(ctx)
	if err != nil {
		return pooledConn{}, err
	}
	c, err := p.limit.acquire(ctx)
	if err != nil {
		leave()
		return pooledConn{}, err
	}
	return pooledConn{p.pooler.isolate(c), c, leave}, nil
}

func (p *pool) Ping(ctx context.Context) error {
	c, err := p.Acquire(ctx)
	if err != nil {
		return err
	}
	defer c.Release()
	return c.conn.Ping(ctx)
}

func (p *pool) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	c, err := p.Acquire(ctx)
	if err != nil {
		return pgconn.CommandTag{}, err
	}
	defer c.Release()
	return c.Exec(ctx, sql, args...)
}

func (p *pool) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	c, err := p.Acquire(ctx)
	if err != nil {
		return pgx.FailedBatchResults(new(pgx.Batch), err).Query()
	}
	rows, err := c.Query(ctx, sql, args...)
	if err != nil {
		c.Release()
		return rows, err
	}
	return pooledRows{rows, c}, nil
}

func (p *pool) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	c, err := p.Acquire(ctx)
	if err != nil {
		return pgx.FailedBatchResults(new(pgx.Batch), err).QueryRow()
	}
	return pooledRow{c.QueryRow(ctx, sql, args...), c}
}

func (p *pool) SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults {
	c, err := p.Acquire(ctx)
	if err != nil {
		return pgx.FailedBatchResults(b, err)
	}
	return pooledBatch{c.SendBatch(ctx, b), c}
}

func (p *pool) Begin(ctx context.Context) (pgx.Tx, error) { return p.BeginTx(ctx, readCommitted) }

func (p *pool) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	share := p.shareOf(ctx)
	if options.AccessMode == pgx.ReadOnly {
		share = p.searches
	}
	c, err := p.acquireWithin(ctx, share)
	if err != nil {
		return nil, err
	}
	tx, err := c.conn.BeginTx(ctx, options)
	if err != nil {
		c.Release()
		return nil, err
	}
	return pooledTx{tx, c}, nil
}

// pooledConn is a connection of a pool.
type pooledConn struct {
	executor
	conn       *pgxpool.Conn
	leaveShare func()
}

func (c pooledConn) Release() {
	c.conn.Release()
	c.leaveShare()
}

// These types release their connection when they are finished. Releasing is idempotent.
type (
	pooledRow struct {
		pgx.Row
		conn pooledConn
	}
	pooledRows struct {
		pgx.Rows
		conn pooledConn
	}
	pooledBatch struct {
		pgx.BatchResults
		conn pooledConn
	}
	pooledTx struct {
		pgx.Tx
		conn pooledConn
	}
)

func (r pooledRow) Scan(to ...any) error {
	defer r.conn.Release()
	return r.Row.Scan(to...)
}

func (r pooledRows) Next() bool {
	more := r.Rows.Next()
	if !more {
		r.Close()
	}
	return more
}

func (r pooledRows) Close() {
	r.Rows.Close()
	r.conn.Release()
}

func (b pooledBatch) Close() error {
	defer b.conn.Release()
	return b.BatchResults.Close()
}

func (tx pooledTx) Commit(ctx context.Context) error {
	defer tx.conn.Release()
	return tx.Tx.Commit(ctx)
}

func (tx pooledTx) Rollback(ctx context.Context) error {
	defer tx.conn.Release()
	return tx.Tx.Rollback(ctx)
}
