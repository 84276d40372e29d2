package sqlite

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/notifier/notifier/internal/testkit"
)

// lockedLedger returns the path of a ledger whose whole byte range is locked, as flock(2) does on a share.
func lockedLedger(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "notifier.db")
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	requireNoError(t, l.Close())
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	requireNoError(t, err)
	t.Cleanup(func() { requireNoError(t, f.Close()) })
	// Unlike F_SETLK, this lock also blocks the process that holds it.
	requireNoError(t, unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}))
	return path
}

func TestLockedFile_ErrorsHaveAdvice(t *testing.T) {
	testkit.RequireThorough(t) // each operation waits for busyTimeout
	t.Parallel()
	var running sync.WaitGroup
	defer running.Wait()
	for name, operation := range map[string]func(path string) error{
		"Open": func(path string) error {
			_, err := Open(t.Context(), path)
			return err
		},
		"OpenExport": func(path string) error {
			_, err := OpenExport(t.Context(), path)
			return err
		},
		"Backup": func(path string) error { return Backup(t.Context(), path, io.Discard) },
	} {
		path := lockedLedger(t)
		running.Go(func() {
			if err := operation(path); err == nil || !strings.Contains(err.Error(), "move it to a local disk") {
				t.Errorf("%s: got %v, want advice about network shares", name, err)
			}
		})
	}
}
