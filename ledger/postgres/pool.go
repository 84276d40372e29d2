package postgres

import (
	"context"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// pool is a connection pool whose transactions use READ COMMITTED, whatever the database's default. It runs statements
// itself, because pgxpool would fail them at the server's connection limit.
type pool struct {
	conns  *pgxpool.Pool
	pooler pooler
	limit  connectionLimit
	// searches is the semaphore for read-only transactions, which serve searches, reports and the event feed. It leaves
	// one connection to the short reads that sending depends on.
	searches chan struct{}
}

func wrapPool(conns *pgxpool.Pool, by pooler) *pool {
	return &pool{
		conns:    conns,
		pooler:   by,
		limit:    connectionLimit{turn: make(chan struct{}, 1)},
		searches: make(chan struct{}, max(1, conns.Stat().MaxConns()-1)),
	}
}

func (p *pool) Acquire(ctx context.Context) (pooledConn, error) {
	c, err := p.limit.acquire(ctx, p.conns)
	return pooledConn{p.pooler.isolate(c), c}, err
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
	return pooledRows{rows, c.conn}, nil
}

func (p *pool) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	c, err := p.Acquire(ctx)
	if err != nil {
		return pgx.FailedBatchResults(new(pgx.Batch), err).QueryRow()
	}
	return pooledRow{c.QueryRow(ctx, sql, args...), c.conn}
}

func (p *pool) SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults {
	c, err := p.Acquire(ctx)
	if err != nil {
		return pgx.FailedBatchResults(b, err)
	}
	return pooledBatch{c.SendBatch(ctx, b), c.conn}
}

func (p *pool) Begin(ctx context.Context) (pgx.Tx, error) { return p.BeginTx(ctx, readCommitted) }

func (p *pool) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	endSearch := func() {}
	if options.AccessMode == pgx.ReadOnly {
		select {
		case p.searches <- struct{}{}:
			endSearch = sync.OnceFunc(func() { <-p.searches })
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	c, err := p.Acquire(ctx)
	if err != nil {
		endSearch()
		return nil, err
	}
	tx := pooledTx{conn: c.conn, endSearch: endSearch}
	if tx.Tx, err = c.conn.BeginTx(ctx, options); err != nil {
		tx.release()
		return nil, err
	}
	return tx, nil
}

// pooledConn is a connection of a pool.
type pooledConn struct {
	executor
	conn *pgxpool.Conn
}

func (c pooledConn) Release() { c.conn.Release() }

// These types release their connection when they are finished. Releasing is idempotent.
type (
	pooledRow struct {
		pgx.Row
		conn *pgxpool.Conn
	}
	pooledRows struct {
		pgx.Rows
		conn *pgxpool.Conn
	}
	pooledBatch struct {
		pgx.BatchResults
		conn *pgxpool.Conn
	}
	pooledTx struct {
		pgx.Tx
		conn      *pgxpool.Conn
		endSearch func()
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
	defer tx.release()
	return tx.Tx.Commit(ctx)
}

func (tx pooledTx) Rollback(ctx context.Context) error {
	defer tx.release()
	return tx.Tx.Rollback(ctx)
}

func (tx pooledTx) release() {
	tx.conn.Release()
	tx.endSearch()
}
