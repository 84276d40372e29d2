package sqlite

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	sqlite3 "modernc.org/sqlite/lib"
)

const (
	// checkpointCommits is the number of commits between checkpoints. Under heavy load, commits are large, so the log
	// reaches checkpointPages first.
	checkpointCommits = 128
	// backgroundPasses is how often a checkpoint copies the log before it blocks writes. SQLite syncs the database only
	// after a pass that no commit has overlapped, which is usually the short second one.
	backgroundPasses = 2
	// checkpointLogInterval limits how often a failed checkpoint is logged.
	checkpointLogInterval = time.Minute
	// fullDiskInterval limits how often a full disk causes a checkpoint.
	fullDiskInterval = 10 * time.Second
)

// A checkpointer copies the write-ahead log to the database. In a large ledger, the log's pages are scattered and slow
// to write, so most are copied in the background. The writer copies only those that it has committed meanwhile, which
// allows SQLite to reuse the log. Only the writer goroutine may call the methods.
type checkpointer struct {
	writer, background *conn
	// started is the number of commits when the last checkpoint started.
	started int64
	// copied is closed when the background passes end. It is nil if no checkpoint is in progress.
	copied chan struct{}
	log    *slog.Logger
	// loggedAt is when a failure was last logged. It needs no lock, because passes never overlap.
	loggedAt time.Time
	// fullAt is when the last checkpoint for a full disk ended.
	fullAt time.Time
}

func openCheckpointer(writer *conn, path, vfs string) (*checkpointer, error) {
	c, err := openConn(path, vfs)
	if err != nil {
		return nil, err
	}
	settings := fmt.Sprintf("PRAGMA busy_timeout(%d); PRAGMA synchronous(%s); PRAGMA fullfsync(1)", busyTimeout.Milliseconds(), syncMode)
	if err := c.execScript(settings); err != nil {
		return nil, errors.Join(err, c.close())
	}
	return &checkpointer{writer: writer, background: c, log: slog.Default().With("ledger", path)}, nil
}

// startIfDue starts a checkpoint every checkpointCommits commits. Call finish once copied is closed.
func (c *checkpointer) startIfDue(commits int64) {
	if commits-c.started < checkpointCommits {
		return
	}
	c.started = commits
	if c.copied != nil {
		c.finish() // the disk cannot keep up, so writes must wait
		return
	}
	copied := make(chan struct{})
	c.copied = copied
	go func() {
		defer close(copied)
		for range backgroundPasses {
			c.copyLog(c.background)
		}
	}()
}

// runIfFull makes a checkpoint if a write failed for lack of space. Otherwise, a log that has filled the disk behind a
// stalled reader would never be reused, because only commits start checkpoints.
func (c *checkpointer) runIfFull(err error) {
	if resultCode(err) != sqlite3.SQLITE_FULL {
		return
	}
	inProgress := c.copied != nil
	if inProgress || time.Since(c.fullAt) < fullDiskInterval {
		return
	}
	c.copyLog(c.writer)
	c.fullAt = time.Now()
}

// finish completes the checkpoint in progress, if any.
func (c *checkpointer) finish() {
	if c.copied == nil {
		return
	}
	<-c.copied
	c.copied = nil
	c.copyLog(c.writer)
}

func (c *checkpointer) close() error {
	c.finish()
	return c.background.close()
}

// copyLog copies as much of the log as its readers allow. As with an automatic checkpoint, a failure loses nothing:
// the commits stay in the log for the next one.
func (c *checkpointer) copyLog(on *conn) {
	_, err := on.queryRow(`PRAGMA wal_checkpoint(PASSIVE)`)
	if err != nil && time.Since(c.loggedAt) >= checkpointLogInterval {
		c.loggedAt = time.Now()
		c.log.Error("SQLite checkpoint failed: the -wal file grows until one succeeds; check the ledger's disk", "err", err)
	}
}
