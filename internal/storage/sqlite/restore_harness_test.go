package sqlite

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit"
)

// These are results of ledgerFiles.describe.
const (
	oldLedger      = "early late"
	restoredLedger = "early ledger_rewound"
	startRefused   = "belongs to the previous ledger"
)

// ledgerFiles holds the files of a killed server, and an earlier backup. The backup and the main file have the
// notification early. Only the write-ahead log has the notification late.
type ledgerFiles struct {
	backup, main, wal []byte
	early, late       notifier.ID
}

func newLedgerFiles(t *testing.T) ledgerFiles {
	t.Helper()
	path := testkit.LedgerFile(t, Open)
	openAndAccept := func(key string) (*Ledger, notifier.ID) {
		l, err := Open(t.Context(), path)
		requireNoError(t, err)
		stored, err := l.Accept(t.Context(), []ledger.Intent{newIntent(key)})
		requireNoError(t, err)
		return l, stored[0].ID
	}
	var files ledgerFiles
	var l *Ledger
	l, files.early = openAndAccept("early")
	requireNoError(t, l.Close())
	files.main = readFile(t, path)
	files.backup = backUp(t, files.main)
	l, files.late = openAndAccept("late")
	files.wal = readFile(t, path+"-wal")
	requireNoError(t, l.Close())
	return files
}

// crash writes the killed server's files to a new directory, and returns the ledger's path.
func (f ledgerFiles) crash(t *testing.T) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	requireNoError(t, err)
	path := filepath.Join(dir, "notifier.db")
	requireNoError(t, os.WriteFile(path, f.main, 0o644))
	requireNoError(t, os.WriteFile(path+"-wal", f.wal, 0o644))
	requireNoError(t, os.WriteFile(path+".lock", nil, 0o600))
	return path
}

// describe opens a ledger as a server would. It returns the violated invariants, notifications and pauses, or the error.
func (f ledgerFiles) describe(t *testing.T, path string) string {
	t.Helper()
	l, err := Open(t.Context(), path)
	if err != nil && strings.Contains(err.Error(), startRefused) {
		return startRefused
	}
	if err != nil {
		return err.Error()
	}
	defer func() { requireNoError(t, l.Close()) }()
	found := l.Check(t.Context())
	if _, err := l.Notification(t.Context(), "shop", f.early); err == nil {
		found = append(found, "early")
	}
	if _, err := l.Notification(t.Context(), "shop", f.late); err == nil {
		found = append(found, "late")
	}
	pauses, err := l.Pauses(t.Context())
	requireNoError(t, err)
	for _, p := range pauses {
		found = append(found, string(p.Cause))
	}
	return strings.Join(found, " ")
}

// isIn reports whether a directory has the killed server's ledger and write-ahead log, byte for byte.
func (f ledgerFiles) isIn(dir string) bool {
	main, _ := os.ReadFile(filepath.Join(dir, "notifier.db")) // a missing file is a mismatch
	wal, _ := os.ReadFile(filepath.Join(dir, "notifier.db-wal"))
	return bytes.Equal(main, f.main) && bytes.Equal(wal, f.wal)
}

// wantUnchanged checks that the ledger's directory is as crash left it.
func (f ledgerFiles) wantUnchanged(t *testing.T, path string) {
	t.Helper()
	if got := listBeside(t, path, "*"); len(got) != 3 {
		t.Errorf("got the files %q, want only the ledger, its log and its lock", got)
	}
	if !f.isIn(filepath.Dir(path)) {
		t.Error("the ledger changed")
	}
}

func mustRestore(t *testing.T, path string, content []byte) RestoreResult {
	t.Helper()
	result, err := Restore(t.Context(), path, bytes.NewReader(content), nil)
	requireNoError(t, err)
	return result
}

// listBeside returns the sorted paths in a file's directory whose names match a pattern.
func listBeside(t *testing.T, path, pattern string) (paths []string) {
	t.Helper()
	dir := filepath.Dir(path)
	names, err := fs.Glob(os.DirFS(dir), pattern)
	requireNoError(t, err)
	for _, name := range names {
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	requireNoError(t, err)
	return content
}

func writeTempFile(t *testing.T, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "copy.db")
	requireNoError(t, os.WriteFile(path, content, 0o600))
	return path
}

// backUp returns Backup's output for a ledger with this content.
func backUp(t *testing.T, ledger []byte) []byte {
	t.Helper()
	var backup bytes.Buffer
	requireNoError(t, Backup(t.Context(), writeTempFile(t, ledger), &backup))
	return backup.Bytes()
}

// withScript returns the content of a database after a SQL script has changed it.
func withScript(t *testing.T, database []byte, script string) []byte {
	t.Helper()
	path := writeTempFile(t, database)
	c, err := openConn(path, "")
	requireNoError(t, err)
	requireNoError(t, errors.Join(c.execScript(script), c.close()))
	return readFile(t, path)
}

// withCorruptIndex adds a table with the rows "first" and "other" and a unique index. It then overwrites "other" with the
// five bytes of stored, in the table only. Only the full check notices that.
func withCorruptIndex(t *testing.T, database []byte, stored string) []byte {
	t.Helper()
	const script = `CREATE TABLE t (prefix TEXT, v TEXT); CREATE UNIQUE INDEX "t v" ON t (v);
		INSERT INTO t VALUES ('row:', 'first'), ('row:', 'other')`
	return bytes.Replace(withScript(t, database, script), []byte("row:other"), []byte("row:"+stored), 1)
}
