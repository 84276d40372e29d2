package sqlite

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/text/shell"
)

// copyRunningLedger returns the files of a ledger that has accepted the notification late since it was opened.
func copyRunningLedger(t *testing.T) (files ledgerFiles) {
	t.Helper()
	path := testkit.LedgerFile(t, Open)
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	stored, err := l.Accept(t.Context(), []ledger.Intent{newIntent("late")})
	requireNoError(t, err)
	files.late = stored[0].ID
	files.main = readFile(t, path)
	files.wal = readFile(t, path+"-wal")
	requireNoError(t, l.Close())
	return files
}

func TestMissingLog_IsRejectedUntilTheLogIsBack(t *testing.T) {
	t.Parallel()
	files := copyRunningLedger(t)
	path := writeTempFile(t, files.main)
	const want = "copy.db-wal back"
	if err := Backup(t.Context(), path, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Backup: got %v, want %q", err, want)
	}
	for range 2 {
		if got := files.describe(t, path); !strings.Contains(got, want) {
			t.Errorf("Open: got %q, want %q", got, want)
		}
	}
	requireNoError(t, os.WriteFile(path+"-wal", files.wal, 0o600))
	requireNoError(t, Backup(t.Context(), path, io.Discard))
	if got := files.describe(t, path); got != "late" {
		t.Errorf("with the log, got %q, want the notification and no pause", got)
	}
}

func TestMissingLog_RestoreNeedsTheAdvisedCommand(t *testing.T) {
	t.Parallel()
	files := copyRunningLedger(t)
	path := files.crash(t)
	if _, err := Restore(t.Context(), path, bytes.NewReader(files.main), nil); !errors.Is(err, errIncompleteCopy) {
		t.Fatalf("got %v, want %v", err, errIncompleteCopy)
	}
	files.wantUnchanged(t, path)
	_, advice, _ := strings.Cut(errIncompleteCopy.Error(), "sqlite3 FILE ")
	mustRestore(t, path, withScript(t, files.main, strings.Trim(advice, "'")))
	if got := files.describe(t, path); got != "ledger_rewound" {
		t.Errorf("got %q, want only a pause", got)
	}
}

// The sqlite3 shell copies a killed server's log to the main file, and removes the log.
func TestMissingLog_AnotherProgramRemovedTheLog(t *testing.T) {
	t.Parallel()
	files := copyRunningLedger(t)
	path := files.crash(t)
	c, err := openConn(path, "")
	requireNoError(t, err)
	requireNoError(t, errors.Join(c.execScript(`SELECT * FROM meta`), c.close()))
	if hasLog(path) {
		t.Fatal("the log remains")
	}
	if got := files.describe(t, path); got != "late" {
		t.Errorf("got %q, want the notification and no pause", got)
	}
}

// Litestream and the sqlite3 shell's backup read through SQLite, and write a single file.
func TestMissingLog_ConsistentCopyNeedsNoLog(t *testing.T) {
	t.Parallel()
	files := copyRunningLedger(t)
	path := files.crash(t)
	c, err := openConn(path, "")
	requireNoError(t, err)
	_, err = c.exec(`VACUUM INTO ?`, path+".copy")
	requireNoError(t, errors.Join(err, c.close()))
	if got := files.describe(t, path+".copy"); got != "late" {
		t.Errorf("got %q, want the notification", got)
	}
}

func TestMissingLog_CrashBeforeTheMarkIsRemoved(t *testing.T) {
	t.Parallel()
	files := copyRunningLedger(t)
	path := files.crash(t)
	c, err := openConn(path, "")
	requireNoError(t, err)
	requireNoError(t, setApplicationID(c, needsLogMark))
	tryCheckpoint(c)
	files.main = readFile(t, path)
	files.wal = readFile(t, path+"-wal")
	requireNoError(t, c.close())

	path = files.crash(t)
	for range 2 { // the second start finds no log
		if got := files.describe(t, path); got != "late" {
			t.Errorf("got %q, want the notification and no pause", got)
		}
	}
}

func TestMissingLog_AdviceKeepsACompleteLedger(t *testing.T) {
	t.Parallel()
	files := copyRunningLedger(t)
	path := files.crash(t)
	run := func(script string) {
		c, err := openConn(path, "")
		requireNoError(t, err)
		requireNoError(t, errors.Join(c.execScript(script), c.close()))
	}
	// This is the result if a start is killed before it removes the mark, and another program then empties the log.
	run(fmt.Sprintf(`PRAGMA application_id = %d`, needsLogMark))
	refusal := files.describe(t, path)
	_, advice, found := strings.Cut(refusal, "sqlite3 "+shell.Quote(path)+" ")
	if !found {
		t.Fatalf("got %q, want an error with a command", refusal)
	}
	run(strings.Trim(advice, "'"))
	if got := files.describe(t, path); got != "late" {
		t.Errorf("got %q, want the notification", got)
	}
}
