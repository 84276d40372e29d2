package sqlite

import (
	"context"
	"errors"
	"fmt"
)

// timelineConns holds the idle connections that read timelines and pauses. Like the writer's, they bypass the SQL
// driver, which costs more than these statements. A statement cannot be interrupted, so none may scan a large table.
type timelineConns chan *conn

func openTimelineConns(path, vfs string) (timelineConns, error) {
	settings := fmt.Sprintf("PRAGMA busy_timeout(%d); PRAGMA cache_size(-%d); PRAGMA query_only(1)", busyTimeout.Milliseconds(), readerCacheKiB)
	idle := make(timelineConns, readers)
	for range readers {
		c, err := openConn(path, vfs)
		if err == nil {
			idle <- c
			err = c.execScript(settings)
		}
		if err != nil {
			return nil, errors.Join(err, idle.close(len(idle)))
		}
	}
	return idle, nil
}

// close closes the given number of open connections, and waits for those that are in use.
func (idle timelineConns) close(open int) (err error) {
	for range open {
		c := <-idle
		err = errors.Join(err, c.close())
	}
	return err
}

// inSnapshot calls read in a transaction on one of the timeline connections.
func (l *Ledger) inSnapshot(ctx context.Context, read func(*conn) error) (err error) {
	if err := ctx.Err(); err != nil {
		return err
	}
	var c *conn
	select {
	case c = <-l.timelines:
	case <-ctx.Done():
		return ctx.Err()
	case <-l.closing:
		return ErrClosed
	}
	defer func() {
		_, rollbackErr := c.exec("ROLLBACK")
		l.timelines <- c
		err = errors.Join(err, rollbackErr)
	}()
	if _, err := c.exec("BEGIN"); err != nil {
		return err
	}
	return read(c)
}

// inPageSnapshot is like inSnapshot for a page of a listing. It leaves a connection for the single reads that sending
// needs, and its reader yields the CPU.
func (l *Ledger) inPageSnapshot(ctx context.Context, read func(*timelineReader) error) error {
	select {
	case l.pages <- struct{}{}:
		defer func() { <-l.pages }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return l.inSnapshot(ctx, func(c *conn) error {
		return read(&timelineReader{conn: c, now: toMicros(l.now()), yielder: new(yielder)})
	})
}
