package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// errServerUnchecked is returned for leases and permits after a server change, until Trust is called.
var errServerUnchecked = errors.New("the database restarted or failed over and has not been checked for lost commits yet")

// failoverGuard detects that the server has changed since Open: it restarted, a standby was promoted or a
// backup was restored. The last two can lose acknowledged commits, so leases and permits are rejected
// until the engine has checked for that.
type failoverGuard struct {
	mu     sync.Mutex
	server string
	// started is the server's start time. Unlike its address and timeline, it is the same on all of its connections.
	started time.Time
	// pools are reset when a connection reaches another server, so that they never use two at once.
	pools []*pool
	// timeline is the WAL timeline of the most recently connected server.
	timeline atomic.Int64
	// changes counts server restarts and failovers. trusted is the count that was last passed to Trust.
	changes, trusted atomic.Int64
	// watched is set by the first call to Trust. Until then, a server change does not block leases or permits.
	watched atomic.Bool
}

func (t *failoverGuard) addPool(p *pool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pools = append(t.pools, p)
}

// identifyServer records the identity of the server that a new connection has reached.
func (t *failoverGuard) identifyServer(ctx context.Context, c *pgx.Conn) error {
	const which = `SELECT pg_postmaster_start_time(), coalesce(inet_server_addr()::text, '')`
	var started time.Time
	var address string
	if err := c.QueryRow(ctx, which).Scan(&started, &address); err != nil {
		return fmt.Errorf("identify the Postgres server: %w", err)
	}
	timeline, err := readWALTimeline(ctx, c)
	if err != nil {
		return err
	}
	server := fmt.Sprintf("%d %s %d", started.UnixMicro(), address, timeline)
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.started.Equal(started) {
		// Reset before counting the change, so that the check for lost commits cannot run on the previous server.
		resetPools(t.pools...)
		t.started = started
	}
	if t.server != "" && t.server != server {
		t.changes.Add(1)
	}
	t.server = server
	t.timeline.Store(timeline)
	return nil
}

// leaveReadOnlyServer replaces all connections if a new one reaches a writable server. Otherwise it keeps them,
// because they still serve reads. Call it only after a rejected write: looking for another server while this one
// works could find a former primary.
func (l *Ledger) leaveReadOnlyServer(ctx context.Context) error {
	cfg := l.hot.conns.Config().ConnConfig
	if err := l.applyLogin(ctx, cfg); err != nil {
		return err
	}
	trial, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		// The error is not wrapped, so that another host's timeout is not mistaken for a timeout of the write.
		return fmt.Errorf("find a writable server: %v", err)
	}
	resetPools(l.hot, l.reads)
	return trial.Close(ctx)
}

// resetPools closes idle connections now, and the others when they are released.
func resetPools(pools ...*pool) {
	for _, p := range pools {
		p.conns.Reset()
	}
}

// readWALTimeline returns the server's WAL timeline, which increases with each promotion. It returns 0 if
// the server rejects the query, as Aurora and some managed services do. A failover is then detected by
// the server's start time.
func readWALTimeline(ctx context.Context, c *pgx.Conn) (timeline int64, err error) {
	err = c.QueryRow(ctx, `SELECT timeline_id FROM pg_control_checkpoint()`).Scan(&timeline)
	var refused *pgconn.PgError
	if errors.As(err, &refused) && !mayHaveCommitted(err) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read the Postgres WAL timeline: %w", err)
	}
	return timeline, nil
}

// requireTrustedServer returns an error if the server has changed since the last call to Trust.
func (t *failoverGuard) requireTrustedServer() error {
	if t.watched.Load() && t.trusted.Load() < t.changes.Load() {
		return errServerUnchecked
	}
	return nil
}

// acquireTrustedConn acquires a connection to a server that was checked for lost commits. After a later restart or
// failover, the connection is broken or read-only.
func (l *Ledger) acquireTrustedConn(ctx context.Context) (pooledConn, error) {
	c, err := l.hot.Acquire(ctx)
	if err != nil {
		return pooledConn{}, err
	}
	if err := l.failover.requireTrustedServer(); err != nil {
		c.Release()
		return pooledConn{}, err
	}
	return c, nil
}

// Changes returns the number of detected server restarts and failovers. See Trust.
func (l *Ledger) Changes() int64 { return l.failover.changes.Load() }

// Trust records that the caller checked the ledger when Changes returned changes: either no commits were lost or
// claim-first deliveries are paused. Once called, it must be called again after every restart or failover.
func (l *Ledger) Trust(changes int64) {
	l.failover.watched.Store(true)
	for {
		was := l.failover.trusted.Load()
		if was >= changes || l.failover.trusted.CompareAndSwap(was, changes) {
			return
		}
	}
}
