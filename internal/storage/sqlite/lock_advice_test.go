package sqlite

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	sqlite3 "modernc.org/sqlite/lib"
)

// busyError returns the error of a connection that another one blocks.
func busyError(t *testing.T) error {
	t.Helper()
	path := filepath.Join(t.TempDir(), "busy.db")
	var err error
	for range 2 {
		c, openErr := openConn(path, "")
		requireNoError(t, openErr)
		t.Cleanup(func() { requireNoError(t, c.close()) })
		err = c.execScript("BEGIN EXCLUSIVE")
	}
	return err
}

func TestWithLockAdvice(t *testing.T) {
	t.Parallel()
	const (
		share   = "; a SQLite ledger cannot be on a network share (NFS or SMB): move it to a local disk, or use Postgres"
		program = "; close any other program that has the ledger open"
	)
	busy := fmt.Errorf("open ledger: %w", busyError(t))
	failedRead := &connError{code: sqlite3.SQLITE_IOERR_READ, message: "disk I/O error"}
	for _, c := range []struct {
		name    string
		err     error
		onShare bool
		want    string // the start of the advice
	}{
		{"busy on a share", busy, true, share},
		{"busy elsewhere", busy, false, program},
		{"failed read on a share", failedRead, true, share},
		{"failed read elsewhere", failedRead, false, ""},
		{"no lock service on a share", syscall.ENOLCK, true, share},
		{"second server on a share", ErrLocked, true, ""},
		{"damage on a share", errDamaged, true, ""},
	} {
		got := withLockAdvice(c.err, c.onShare)
		advice := strings.TrimPrefix(got.Error(), c.err.Error())
		if !errors.Is(got, c.err) || !strings.HasPrefix(advice, c.want) || c.want == "" && advice != "" {
			t.Errorf("%s: got %q, want the advice %q", c.name, got, c.want)
		}
	}
}
