package sqlite

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestCheckpoint_SmallCommitsKeepTheLogShort(t *testing.T) {
	t.Parallel()
	const pageSize = 4096
	path := filepath.Join(t.TempDir(), "notifier.db")
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	defer l.Close()
	<-l.queued.counted // a reader would keep the log from being reused
	for i := 0; l.Commits() < 6*checkpointCommits; i++ {
		acceptAndMarkSent(t, l, newIntent(fmt.Sprint("k", i)))
	}
	log, err := os.Stat(path + "-wal")
	requireNoError(t, err)
	if pages := log.Size() / pageSize; pages >= checkpointPages {
		t.Errorf("the log has grown to %d pages, want a checkpoint before %d", pages, checkpointPages)
	}
}

func TestCheckpoint_CopiesDuringAWrite(t *testing.T) {
	t.Parallel()
	const size = 1 << 20
	path := filepath.Join(t.TempDir(), "notifier.db")
	writer, err := openConn(path, "")
	requireNoError(t, err)
	defer writer.close()
	requireNoError(t, writer.execScript(`PRAGMA journal_mode(WAL); CREATE TABLE t (b)`))
	c, err := openCheckpointer(writer, path, "")
	requireNoError(t, err)
	defer c.close()
	requireCopied := func(rows int64) {
		t.Helper()
		database, err := os.Stat(path)
		requireNoError(t, err)
		if got := database.Size() / size; got != rows {
			t.Fatalf("the database file has %d rows, want %d", got, rows)
		}
	}
	insert := fmt.Sprintf(`INSERT INTO t VALUES (zeroblob(%d));`, size)

	requireNoError(t, writer.execScript(insert+`BEGIN IMMEDIATE;`+insert))
	requireCopied(0)
	c.startIfDue(checkpointCommits)
	<-c.copied
	requireCopied(1)

	requireNoError(t, writer.execScript(`COMMIT`))
	c.finish()
	requireCopied(2)
}

func TestCheckpoint_FailuresAreLoggedOnceAMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "notifier.db")
		writer, err := openConn(path, "")
		requireNoError(t, err)
		defer writer.close()
		requireNoError(t, writer.execScript(`PRAGMA journal_mode(WAL); CREATE TABLE t (b)`))
		c, err := openCheckpointer(writer, path, "")
		requireNoError(t, err)
		defer c.close()
		var log strings.Builder
		c.log = slog.New(slog.NewTextHandler(&log, nil))
		checkpoint := func(wantLines int) {
			t.Helper()
			c.startIfDue(c.started + checkpointCommits)
			c.finish()
			if got := strings.Count(log.String(), "checkpoint failed"); got != wantLines {
				t.Fatalf("got %d log lines, want %d:\n%s", got, wantLines, &log)
			}
		}

		checkpoint(0)
		requireNoError(t, c.background.execScript(`BEGIN IMMEDIATE`)) // a checkpoint fails inside a transaction
		checkpoint(1)
		checkpoint(1)
		<-time.After(checkpointLogInterval)
		checkpoint(2)
	})
}
