package postgres

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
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

// connectionLimit makes calls share a pool's open connections while the server, database or role allows no more.
type connectionLimit struct {
	// turn is held by the first waiting call, so that calls are served in order.
	turn chan struct{}
	last atomic.Pointer[refusedConnection]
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

// recordRefusal reports whether err is caused by the limit, and records it if so.
func (l *connectionLimit) recordRefusal(err error) bool {
	if err == nil || sqlState(err) != tooManyConnections {
		return false
	}
	l.last.Store(&refusedConnection{time.Now(), err})
	return true
}

func (l *connectionLimit) acquire(ctx context.Context, conns *pgxpool.Pool) (*pgxpool.Conn, error) {
	if !l.reachedWithin(redialInterval) {
		if c, err := conns.Acquire(ctx); !l.recordRefusal(err) {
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
		if conns.Stat().IdleConns() == 0 && l.reachedWithin(redialInterval) {
			time.Sleep(idlePollInterval)
			continue
		}
		if c, err := conns.Acquire(ctx); !l.recordRefusal(err) {
			return c, err
		}
	}
	return nil, fmt.Errorf("wait for a connection: %w: %w", waiting.Err(), l.last.Load().err)
}
