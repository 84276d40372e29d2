package sqlite

import (
	"database/sql"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// If the write-ahead log was deleted, only the checkpoint at Close saves its commits.
func TestClose_CheckpointsAlthoughAReadIsEnding(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "notifier.db")
		l, err := Open(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		read, err := l.reads.BeginTx(t.Context(), &sql.TxOptions{ReadOnly: true})
		if err != nil {
			t.Fatal(err)
		}
		if err := read.QueryRow(`SELECT count(*) FROM queue`).Scan(new(int)); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(10*time.Millisecond, func() { _ = read.Rollback() })
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(path + "-wal"); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("got %v, want the write-ahead log copied and removed", err)
		}
	})
}
