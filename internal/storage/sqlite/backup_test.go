package sqlite

import (
	"io"
	"os"
	"strings"
	"testing"
)

// A killed restore can leave the backup beside the replaced ledger's log.
func TestBackup_BesideAnotherLedgersLog(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	path := files.crash(t)
	requireNoError(t, os.WriteFile(path, files.backup, 0o600))
	if err := Backup(t.Context(), path, io.Discard); err == nil || !strings.Contains(err.Error(), startRefused) {
		t.Errorf("got %v, want %q", err, startRefused)
	}

	requireNoError(t, os.Remove(path+"-wal"))
	requireNoError(t, Backup(t.Context(), path, io.Discard))

	// Until its first checkpoint, a restored ledger's main file still has the backup's mark.
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	defer l.Close()
	requireNoError(t, Backup(t.Context(), path, io.Discard))
}
