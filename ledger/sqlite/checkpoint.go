package sqlite

import (
	"errors"
	"fmt"
)

const (
	// checkpointCommits is the number of commits between checkpoints. Under heavy load, commits are large, so the log
	// reaches checkpointPages first.
	checkpointCommits = 128
	// backgroundPasses is how often a checkpoint copies the log before it blocks writes. SQLite syncs the database only
	// after a pass that no commit has overlapped, which is usually the short second one.
	backgroundPasses = 2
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
	return &checkpointer{writer: writer, background: c}, nil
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
			copyLog(c.background)
		}
	}()
}

// finish completes the checkpoint in progress, if any.
func (c *checkpointer) finish() {
	if c.copied == nil {
		return
	}
	<-c.copied
	c.copied = nil
	copyLog(c.writer)
}

func (c *checkpointer) close() error {
	c.finish()
	return c.background.close()
}

// copyLog copies as much of the log as its readers allow. As with an automatic checkpoint, a failure loses nothing:
// the commits stay in the log for the next one.
func copyLog(c *conn) {
	_, _ = c.queryRow(`PRAGMA wal_checkpoint(PASSIVE)`)
}
