package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

const (
	// redialInterval is the time between connection attempts at the limit. Each one costs the server a process.
	redialInterval = 500 * time.Millisecond
	// idlePollInterval is how often the first waiting call checks for an idle connection.
	idlePollInterval = time.Millisecond
	// maxConnectionWait ends the wait of a call whose pool gets no connection at all.
	maxConnectionWait = 5 * time.Second
	// limitReportTime is how long Audit reports a refused connection.
	limitReportTime = 2 * time.Minute
)

// connectionLimit makes calls share a pool's open connections while the server, database, role or pooler allows no more.
type connectionLimit struct {
	conns *pgxpool.Pool
	// turn is held by the first waiting call, so that calls are served in order.
	turn chan struct{}
	last atomic.Pointer[refusedConnection]

	// holdsLogins is true behind a session pooler. A full one may hold a login instead of refusing it, so the pool
	// grows in the background, and a call takes whichever connection is free first.
	holdsLogins bool
	// growing is true while grow runs.
	growing atomic.Bool
	// growthFailed makes the next call open its own connection, so that it reports the error that grow cannot.
	growthFailed atomic.Bool
}

type refusedConnection struct {
	at  time.Time
	err error
}

// reachedWithin reports whether the server refused a connection in the last d.
func (l *connectionLimit) reachedWithin(d time.Duration) bool {
	last := l.last.Load()
	return last != nil && time.Since(last.at) < d
}

// poolerLimitMessage matches the refusals of Supavisor and PgBouncer, whose SQLSTATEs (XX000 and 08P01) are generic.
var poolerLimitMessage = lazyregexp.New(`(?i)max[ _]?client|no more connections|query_wait_timeout`)

// isRefusedAtLimit reports whether a server or pooler refused a connection because it has too many.
func isRefusedAtLimit(err error) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (refusal.Code == tooManyConnections || poolerLimitMessage.MatchString(refusal.Message))
}

// isHeldLogin reports whether a login succeeded but its first query timed out, as when PgBouncer has no server connection.
func isHeldLogin(err error) bool {
	return pgconn.Timeout(err) && strings.Contains(err.Error(), "ValidateConnect failed") // pgx has no type for it
}

// recordRefusal reports whether err is caused by the limit, and records it if so.
func (l *connectionLimit) recordRefusal(err error) bool {
	// A pooler also holds logins while its server is down, but then no connection stays open.
	held := l.holdsLogins && isHeldLogin(err) && l.hasOpenConnections()
	if !held && !isRefusedAtLimit(err) {
		return false
	}
	l.last.Store(&refusedConnection{time.Now(), err})
	return true
}

func (l *connectionLimit) hasOpenConnections() bool {
	s := l.conns.Stat()
	return s.TotalConns() > s.ConstructingConns()
}

// mayGrow reports whether the pool may try to open another connection now.
func (l *connectionLimit) mayGrow() bool {
	return !l.growing.Load() && !l.reachedWithin(redialInterval)
}

func (l *connectionLimit) acquire(ctx context.Context) (*pgxpool.Conn, error) {
	if l.mayGrow() {
		if c, err := l.tryAcquire(ctx); !errors.Is(err, errMustWait) {
			return c, err
		}
	}
	waiting, cancel := context.WithTimeout(ctx, maxConnectionWait)
	defer cancel()
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-waiting.Done():
	}
	for waiting.Err() == nil {
		if l.conns.Stat().IdleConns() == 0 && !l.mayGrow() {
			time.Sleep(idlePollInterval)
			continue
		}
		if c, err := l.tryAcquire(ctx); !errors.Is(err, errMustWait) {
			return c, err
		}
	}
	if !l.reachedWithin(maxConnectionWait) {
		return nil, fmt.Errorf("wait for a connection: %w", waiting.Err())
	}
	return nil, fmt.Errorf("wait for a connection: %w: %w", waiting.Err(), l.last.Load().err)
}

var errMustWait = errors.New("no connection is free")

// limitKey is the context key of the connectionLimit that checkMayDial applies.
type limitKey struct{}

// tryAcquire returns errMustWait if the call needs a new connection, and cannot have one now.
func (l *connectionLimit) tryAcquire(ctx context.Context) (*pgxpool.Conn, error) {
	if l.holdsLogins {
		ctx = context.WithValue(ctx, limitKey{}, l)
	}
	c, err := l.conns.Acquire(ctx)
	switch {
	case err == nil:
	case l.recordRefusal(err):
		return nil, errMustWait
	case errors.Is(err, errMustWait) && l.growing.CompareAndSwap(false, true):
		go l.grow()
	}
	return c, err
}

// checkMayDial runs before a pool opens a connection, and stops a call that should wait for an open one. Checking for
// an idle connection before Acquire would race with other calls.
func checkMayDial(ctx context.Context) error {
	l, ok := ctx.Value(limitKey{}).(*connectionLimit)
	if ok && l.hasOpenConnections() && !l.growthFailed.Swap(false) {
		return errMustWait
	}
	return nil
}

// grow adds a connection to the pool, unless one has become idle.
func (l *connectionLimit) grow() {
	defer l.growing.Store(false)
	ctx, cancel := context.WithTimeout(context.Background(), l.conns.Config().ConnConfig.ConnectTimeout+maxConnectionWait)
	defer cancel()
	c, err := l.conns.Acquire(ctx)
	if err != nil {
		l.growthFailed.Store(!l.recordRefusal(err))
		return
	}
	c.Release()
}
