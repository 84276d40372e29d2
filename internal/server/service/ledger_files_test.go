package service

import (
	"database/sql"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// embeddedLedger is a SQLite ledger that a test opens as the server does.
type embeddedLedger struct {
	*stores
	t *testing.T
	// configured is either file or a symbolic link to it.
	file, configured string
	// log is the log of the latest start.
	log strings.Builder
}

// withEmbeddedLedgers runs a test on a new ledger, and again on one behind a symbolic link.
func withEmbeddedLedgers(t *testing.T, test func(*testing.T, *embeddedLedger)) {
	for _, name := range []string{"notifier.db", "link.db"} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			e := &embeddedLedger{t: t, file: filepath.Join(dir, "notifier.db"), configured: filepath.Join(dir, name)}
			e.must(os.Symlink("notifier.db", filepath.Join(dir, "link.db")))
			e.start()
			defer e.stop()
			test(t, e)
		})
	}
}

func (e *embeddedLedger) must(err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatal(err)
	}
}

func (e *embeddedLedger) open() (*stores, error) {
	e.log.Reset()
	return openStores(e.t.Context(), &config.Settings{File: new(config.File), LedgerFile: e.configured}, slog.New(slog.NewTextHandler(&e.log, nil)))
}

func (e *embeddedLedger) start() {
	e.t.Helper()
	s, err := e.open()
	e.must(err)
	e.stores = s
}

func (e *embeddedLedger) stop() { e.must(e.Close()) }

func (e *embeddedLedger) restart() {
	e.t.Helper()
	e.stop()
	e.start()
}

func (e *embeddedLedger) optOut() {
	e.t.Helper()
	_, err := e.ledger.Suppress(e.t.Context(), notifier.Suppression{Tenant: "shop", Recipient: "ann", Cause: notifier.CauseUnsubscribe})
	e.must(err)
}

func (e *embeddedLedger) wantOptOuts(want int) {
	e.t.Helper()
	got, err := e.ledger.Suppressions(e.t.Context(), notifier.SuppressionFilter{Tenant: "shop", Limit: 10})
	if err != nil || len(got) != want {
		e.t.Errorf("got %d opt-outs, %v, want %d", len(got), err, want)
	}
}

func (e *embeddedLedger) wantKeptFiles(want int) []string {
	e.t.Helper()
	kept, err := filepath.Glob(e.file + "-wal.*")
	if err != nil || len(kept) != want {
		e.t.Fatalf("got the kept files %q, %v, want %d", kept, err, want)
	}
	return kept
}

// wantLog checks that the latest start logged exactly one line for each text.
func (e *embeddedLedger) wantLog(texts ...string) {
	e.t.Helper()
	if lines := slices.Collect(strings.Lines(e.log.String())); !slices.EqualFunc(lines, texts, strings.Contains) {
		e.t.Errorf("got the log %q, want lines with %q", lines, texts)
	}
}

func (e *embeddedLedger) wantFaults(want ...string) {
	e.t.Helper()
	if got, err := e.audit(e.t.Context()); err != nil || !slices.Equal(got, want) {
		e.t.Errorf("got the faults %q, %v, want %q", got, err, want)
	}
}

const createdLine = `INFO msg="created a new, empty ledger"`

func TestMissingLedger_OnlyCreationIsLogged(t *testing.T) {
	t.Parallel()
	withEmbeddedLedgers(t, func(_ *testing.T, e *embeddedLedger) {
		e.wantLog(createdLine)
		e.restart()
		e.wantLog()

		e.stop()
		e.must(os.Remove(e.file))
		e.must(os.WriteFile(e.file+"-wal", nil, 0o600)) // an empty log is not worth keeping
		e.start()
		e.wantLog(createdLine)
		e.wantKeptFiles(0)
	})
}

func TestMissingLedger_CommitsCanBeRecovered(t *testing.T) {
	t.Parallel()
	withEmbeddedLedgers(t, func(_ *testing.T, e *embeddedLedger) {
		e.optOut()
		e.must(os.Rename(e.file, e.file+".moved"))
		e.restart()
		kept := e.wantKeptFiles(1)[0]
		e.wantLog(kept, createdLine)
		e.wantOptOuts(0)

		e.restart() // the warning is not repeated
		e.wantLog()
		e.wantKeptFiles(1)

		e.stop()
		e.must(os.Rename(e.file+".moved", e.file))
		e.must(os.Rename(kept, e.file+"-wal"))
		e.start()
		e.wantLog()
		e.wantOptOuts(1)
	})
}

// A file that was kept earlier must not prevent keeping the next one.
func TestMissingLedger_EachWALIsKept(t *testing.T) {
	t.Parallel()
	withEmbeddedLedgers(t, func(_ *testing.T, e *embeddedLedger) {
		for i := range 2 {
			e.must(os.Rename(e.file, e.file+".moved"))
			e.stop()
			modified := time.Date(2027, time.January, 3, 12, 0, i, 0, time.UTC)
			e.must(os.Chtimes(e.file+"-wal", modified, modified))
			e.start()
		}
		e.wantKeptFiles(2)
	})
}

func TestMissingLedger_WALThatCannotBeKeptPreventsCreation(t *testing.T) {
	t.Parallel()
	// The name leaves no room for a timestamp, so the link fails as on a file system without hard links.
	path := filepath.Join(t.TempDir(), strings.Repeat("n", 240))
	if err := os.WriteFile(path+"-wal", []byte("commits"), 0o600); err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	if _, err := CreateLedger(t.Context(), path, log); err == nil || !strings.Contains(err.Error(), "move that file away") {
		t.Fatalf("got %v, want advice", err)
	}
	if err := os.Rename(path+"-wal", path+".old"); err != nil {
		t.Fatal(err)
	}
	if created, err := CreateLedger(t.Context(), path, log); !created {
		t.Errorf("without the log, got %v, want a new ledger", err)
	}
}

// A file without tables is a failed backup, or an earlier release's new ledger without its log.
func TestEmptyLedger_IsRejected(t *testing.T) {
	t.Parallel()
	for _, size := range []int{0, 4096} {
		e := &embeddedLedger{t: t, configured: filepath.Join(t.TempDir(), "notifier.db")}
		e.must(os.WriteFile(e.configured, make([]byte, size), 0o600))
		if _, err := e.open(); err == nil || !strings.Contains(err.Error(), "is empty") {
			t.Errorf("%d bytes: got %v, want the file rejected as empty", size, err)
		}
	}
}

func TestMissingLedger_CrashKeepsNoFile(t *testing.T) {
	t.Parallel()
	withEmbeddedLedgers(t, func(_ *testing.T, e *embeddedLedger) {
		e.optOut()
		e.must(os.Rename(e.file, e.file+".moved")) // SQLite then leaves its log behind, as in a crash
		e.stop()
		e.must(os.Rename(e.file+".moved", e.file))
		e.start()
		e.wantLog()
		e.wantKeptFiles(0)
		e.wantOptOuts(1)
	})
}

func TestMissingLedger_SecondServerLeavesTheOpenWAL(t *testing.T) {
	t.Parallel()
	withEmbeddedLedgers(t, func(t *testing.T, e *embeddedLedger) {
		e.must(os.Rename(e.file, e.file+".moved"))
		if _, err := e.open(); !errors.Is(err, sqlite.ErrLocked) {
			t.Errorf("got %v, want ErrLocked", err)
		}
		e.must(os.Rename(e.file+".moved", e.file))
		e.wantFaults()
		e.restart()
		e.wantLog()
	})
}

func TestLostWAL_IsReportedUntilARestart(t *testing.T) {
	t.Parallel()
	withEmbeddedLedgers(t, func(_ *testing.T, e *embeddedLedger) {
		e.wantFaults()
		e.must(os.Remove(e.file + "-wal"))
		e.wantFaults(lostWALFault)
		e.must(os.WriteFile(e.file+"-wal", nil, 0o600))
		e.wantFaults(lostWALFault)

		e.optOut()
		e.restart()
		e.wantFaults()
		e.wantOptOuts(1)
	})
}

func TestLostWAL_ReportEndsWhenTheFileIsBack(t *testing.T) {
	t.Parallel()
	withEmbeddedLedgers(t, func(_ *testing.T, e *embeddedLedger) {
		e.restart() // the log is empty now
		e.must(os.Rename(e.file+"-wal", e.file+".moved"))
		e.wantFaults(lostWALFault)
		e.must(os.Rename(e.file+".moved", e.file+"-wal"))
		e.wantFaults()
	})
}

func TestLostWAL_RemovedDirectoryLinkIsNotReported(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	link := filepath.Join(t.TempDir(), "current")
	e := &embeddedLedger{t: t, configured: filepath.Join(link, "notifier.db")}
	e.must(os.Symlink(dir, link))
	e.start()
	defer e.stop()
	e.must(os.Remove(link))
	e.wantFaults()
}

func TestLostWAL_BackupAndTruncationAreNotReported(t *testing.T) {
	t.Parallel()
	withEmbeddedLedgers(t, func(t *testing.T, e *embeddedLedger) {
		e.optOut()
		e.must(sqlite.Backup(t.Context(), e.configured, io.Discard))
		other, err := sql.Open("sqlite", e.file)
		e.must(err)
		_, err = other.Exec("PRAGMA busy_timeout(60000); PRAGMA wal_checkpoint(TRUNCATE)") // as Litestream does
		e.must(errors.Join(err, other.Close()))
		e.wantFaults()
	})
}
