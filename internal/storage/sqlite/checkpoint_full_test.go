package sqlite

import (
	"bytes"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	sqlite3 "modernc.org/sqlite/lib"

	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestFullDisk_LogIsReusedAfterAStalledReader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := openTestLedger(t)
		reader, err := openConn(l.file.path, "")
		requireNoError(t, err)
		requireNoError(t, reader.execScript(`BEGIN; SELECT count(*) FROM notification`))
		acceptAndIdle(t, l, "behind-the-reader")
		failWrite(t, l, sqlite3.SQLITE_FULL)
		requireNoError(t, reader.close())

		failWrite(t, l, sqlite3.SQLITE_FULL)
		if isCheckpointed(t, l, "behind-the-reader") {
			t.Errorf("got a second checkpoint within %v", fullDiskInterval)
		}

		<-time.After(fullDiskInterval)
		failWrite(t, l, sqlite3.SQLITE_FULL)
		before, err := os.Stat(l.file.path + "-wal")
		requireNoError(t, err)
		acceptAndIdle(t, l, "after-the-reader")
		after, err := os.Stat(l.file.path + "-wal")
		requireNoError(t, err)
		if after.Size() > before.Size() {
			t.Errorf("the log grew from %d to %d bytes, want a commit that needs no space", before.Size(), after.Size())
		}
	})
}

func TestFullDisk_OtherErrorsCauseNoCheckpoint(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := openTestLedger(t)
		acceptAndIdle(t, l, "before-the-error")
		for _, code := range []int32{sqlite3.SQLITE_IOERR_WRITE, sqlite3.SQLITE_IOERR_FSYNC, sqlite3.SQLITE_BUSY, sqlite3.SQLITE_CONSTRAINT} {
			failWrite(t, l, code)
			if isCheckpointed(t, l, "before-the-error") {
				t.Fatalf("the result code %d caused a checkpoint", code)
			}
		}
	})
}

func TestFullDisk_CheckpointsEndWithTheErrors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := openTestLedger(t)
		acceptAndIdle(t, l, "before-the-error")
		failWrite(t, l, sqlite3.SQLITE_FULL)
		if !isCheckpointed(t, l, "before-the-error") {
			t.Error("the full disk caused no checkpoint")
		}
		<-time.After(fullDiskInterval)
		acceptAndIdle(t, l, "after-the-error")
		if isCheckpointed(t, l, "after-the-error") {
			t.Error("a successful write caused a checkpoint")
		}
	})
}

func TestFullDisk_CheckpointsDoNotOverlap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := openTestLedger(t)
		acceptAndIdle(t, l, "before-the-error")
		copied := make(chan struct{})
		defer close(copied)
		requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
			w.checkpoints.copied = copied // as if a background checkpoint had started
			return nil
		}))
		failWrite(t, l, sqlite3.SQLITE_FULL)
		if isCheckpointed(t, l, "before-the-error") {
			t.Error("the writer made a checkpoint during the background checkpoint")
		}
	})
}

// acceptAndIdle stores a notification, and waits until the ledger is idle.
func acceptAndIdle(t *testing.T, l *Ledger, key string) {
	t.Helper()
	_, err := l.Accept(t.Context(), []ledger.Intent{newIntent(key)})
	requireNoError(t, err)
	synctest.Wait()
}

// failWrite makes a write that fails with a result code, and waits until the ledger is idle.
func failWrite(t *testing.T, l *Ledger, code int32) {
	t.Helper()
	err := l.writeAndWait(t.Context(), func(w *writer) error { return fmt.Errorf("write: %w", w.resultError(code)) })
	if err == nil {
		t.Fatal("the write succeeded")
	}
	synctest.Wait()
}

// isCheckpointed reports whether an idempotency key has been copied from the log to the database file.
func isCheckpointed(t *testing.T, l *Ledger, key string) bool {
	t.Helper()
	database, err := os.ReadFile(l.file.path)
	requireNoError(t, err)
	return bytes.Contains(database, []byte(key))
}
