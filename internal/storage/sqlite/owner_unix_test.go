//go:build unix

package sqlite

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRestore_OwnerAsRoot(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file to another user")
	}
	const root, ledgerOwner, lockOwner, dirOwner, missing = 0, 1001, 1002, 1003, -1
	const groupOffset = 1000 // a group ID differs from its user's ID
	files := newLedgerFiles(t)
	for name, tc := range map[string]struct{ ledger, lock, want int }{
		"ledger":                {ledgerOwner, lockOwner, ledgerOwner},
		"ledger without a lock": {ledgerOwner, missing, ledgerOwner},
		"root's ledger":         {root, lockOwner, lockOwner},
		"root's server":         {root, root, root},
		"only a lock":           {missing, lockOwner, lockOwner},
		"only root's lock":      {missing, root, dirOwner},
		"neither":               {missing, missing, dirOwner},
	} {
		path := files.crash(t)
		requireNoError(t, os.Chown(filepath.Dir(path), dirOwner, dirOwner+groupOffset))
		for file, id := range map[string]int{path: tc.ledger, path + ".lock": tc.lock} {
			if id == missing {
				requireNoError(t, os.Remove(file))
			} else {
				requireNoError(t, os.Chown(file, id, id+groupOffset))
			}
		}
		result := mustRestore(t, path, files.backup)
		for _, file := range []string{path, path + ".lock", result.KeptIn} {
			if got, err := statOwner(file); err != nil || got != (fileOwner{tc.want, tc.want + groupOffset}) {
				t.Errorf("%s: %s belongs to %v (%v), want %d", name, file, got, err, tc.want)
			}
		}
	}
}

func TestCreate_OwnerAsRoot(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file to another user")
	}
	want := fileOwner{uid: 1001, gid: 2001}
	dir := t.TempDir()
	requireNoError(t, want.give(dir))
	path := filepath.Join(dir, "notifier.db")
	requireNoError(t, Create(t.Context(), path))
	files := listBeside(t, path, "*")
	if len(files) != 2 {
		t.Errorf("got the files %q, want the ledger and its lock", files)
	}
	for _, file := range files {
		if got, err := statOwner(file); err != nil || got != want {
			t.Errorf("%s belongs to %v (%v), want %v", file, got, err, want)
		}
	}
}
