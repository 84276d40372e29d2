package sqlite

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestRestore_Copies(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	for name, tc := range map[string]struct {
		file []byte
		wal  io.Reader
		want string
	}{
		"backup":                    {files.backup, nil, restoredLedger},
		"backup beside another log": {files.backup, bytes.NewReader(files.wal), restoredLedger},
		"plain copy":                {files.main, nil, restoredLedger},
		"snapshot":                  {files.main, bytes.NewReader(files.wal), "early late ledger_rewound"},
	} {
		path := filepath.Join(t.TempDir(), "notifier.db")
		result, err := Restore(t.Context(), path, bytes.NewReader(tc.file), tc.wal)
		if warns := result.Warning == missingLogWarning; err != nil || result.KeptIn != "" || warns != (name == "plain copy") {
			t.Fatalf("%s: got %+v, %v; want nothing kept, and a warning only for the plain copy", name, result, err)
		}
		if diff := cmp.Diff([]string{path, path + ".lock"}, listBeside(t, path, "*")); diff != "" {
			t.Errorf("%s: files (-want +got):\n%s", name, diff)
		}
		if got := files.describe(t, path); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestRestore_KeepsTheOldLedger(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	path := files.crash(t)
	first := mustRestore(t, path, files.backup).KeptIn
	for file, want := range map[string]os.FileMode{path: 0o600, first: 0o700} {
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: got %v, %v; want the mode %v", file, info, err, want)
		}
	}
	if got := files.describe(t, path); got != restoredLedger {
		t.Errorf("the restored ledger has %q", got)
	}

	damaged := []string{"notifier.db", "notifier.db-wal", "notifier.db-shm", "notifier.db-journal"}
	for _, name := range damaged {
		requireNoError(t, os.WriteFile(filepath.Join(filepath.Dir(path), name), []byte(name), 0o600))
	}
	second := mustRestore(t, path, files.backup).KeptIn
	for _, name := range damaged {
		if got := string(readFile(t, filepath.Join(second, name))); got != name {
			t.Errorf("the kept %s has %q", name, got)
		}
	}
	if diff := cmp.Diff([]string{first, second, path, path + ".lock"}, listBeside(t, path, "*")); diff != "" {
		t.Errorf("files (-want +got):\n%s", diff)
	}
	if got := files.describe(t, filepath.Join(first, "notifier.db")); got != oldLedger {
		t.Errorf("the first kept ledger has %q", got)
	}
}

func TestRestore_FollowsALinkToAMissingLedger(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	path := files.crash(t)
	link := filepath.Join(filepath.Dir(path), "link.db")
	requireNoError(t, os.Symlink("notifier.db", link))
	requireNoError(t, os.Remove(path))
	result := mustRestore(t, link, files.backup)
	if got := files.describe(t, path); got != restoredLedger {
		t.Errorf("the link's target has %q", got)
	}
	if !bytes.Equal(readFile(t, filepath.Join(result.KeptIn, "notifier.db-wal")), files.wal) {
		t.Error("the orphaned log was not kept")
	}
}

func TestRestore_FollowsAChainOfLinksToAnotherDirectory(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	dir := t.TempDir()
	link := filepath.Join(dir, "notifier.db")
	requireNoError(t, os.Mkdir(filepath.Join(dir, "disk"), 0o700))
	requireNoError(t, os.Symlink("disk/current.db", link))
	requireNoError(t, os.Symlink("missing.db", filepath.Join(dir, "disk/current.db")))
	mustRestore(t, link, files.backup)
	if got := files.describe(t, filepath.Join(dir, "disk/missing.db")); got != restoredLedger {
		t.Errorf("the last link's target has %q", got)
	}
}

// Backup accepts a ledger with a corrupt index, so Restore must accept that backup.
func TestRestore_BackupWithACorruptIndex(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	for name, tc := range map[string]struct {
		stored, warning string
		wantCheck       error
	}{
		"wrong entry":    {"third", "were rebuilt", nil},
		"duplicate rows": {"first", `duplicate rows prevent rebuilding "t v";`, errDamaged},
	} {
		path := files.crash(t)
		result := mustRestore(t, path, backUp(t, withCorruptIndex(t, files.main, tc.stored)))
		if !strings.Contains(result.Warning, tc.warning) {
			t.Errorf("%s: got the warning %q, want %q", name, result.Warning, tc.warning)
		}
		db, err := openReaders(path, "")
		requireNoError(t, err)
		if err := verifyPages(t.Context(), db, path, fullCheck); !errors.Is(err, tc.wantCheck) {
			t.Errorf("%s: the full check returned %v, want %v", name, err, tc.wantCheck)
		}
		requireNoError(t, closeReaders(db))
		if got := files.describe(t, path); got != restoredLedger {
			t.Errorf("%s: got %q, want %q", name, got, restoredLedger)
		}
	}
}

// A corrupt index can hold personal data that was erased from its table.
func TestRestore_RebuildErasesStaleIndexEntries(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	const script = `CREATE TABLE u (prefix TEXT, v TEXT); CREATE INDEX u_v ON u (v);
		INSERT INTO u VALUES ('row:', 'ann@example.com')`
	// The new row has the same length, but a shorter indexed value, which overwrites only the end of the old entry.
	const oldRow, newRow = "\x03\x15\x2brow:ann@example.com", "\x03\x31\x0frow:..............x"
	corrupt := bytes.Replace(withScript(t, files.main, script), []byte(oldRow), []byte(newRow), 1)
	path := files.crash(t)
	mustRestore(t, path, backUp(t, corrupt))
	if bytes.Contains(readFile(t, path), []byte("ann@")) {
		t.Error("the restored ledger has the stale entry")
	}
}

func TestRestore_RejectedCopiesChangeNothing(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	const page = 4096
	backup := files.backup
	zeroed := slices.Clone(backup)
	clear(zeroed[page : 2*page])
	const move = `CREATE TABLE moved AS SELECT 'postgres://db' destination, 'a' ledger_id, 1 finished; PRAGMA user_version = 1000001`
	migrations, err := schema.ReadDir("schema")
	requireNoError(t, err)
	withoutWAL := withScript(t, files.main, `PRAGMA journal_mode = DELETE`)
	nextVersion := "PRAGMA user_version = " + strconv.Itoa(len(migrations)+1)
	for name, tc := range map[string]struct {
		file []byte
		want string
	}{
		"empty":            {nil, "the copy is empty"},
		"part of a header": {backup[:50], "truncated"},
		"last page cut":    {backup[:len(backup)-1], "truncated"},
		"last page lost":   {backup[:len(backup)-page], "truncated"},
		"zeroed page":      {zeroed, "malformed"},
		"torn plain copy":  {withCorruptIndex(t, files.main, "third"), "indexes do not match"},
		"torn, no WAL":     {withCorruptIndex(t, withoutWAL, "third"), "indexes do not match"},
		"text":             {[]byte("notifier: no such file"), "not a notifier ledger"},
		"other database":   {withScript(t, backup, `DROP TABLE meta`), "not a notifier ledger"},
		"missing table":    {withScript(t, backup, `DROP TABLE suppression`), "lacks the table suppression"},
		"no ledger ID":     {withScript(t, backup, `DELETE FROM meta`), "not a notifier ledger"},
		"no version":       {withScript(t, backup, `PRAGMA user_version = 0`), "not a notifier ledger"},
		"newer release":    {withScript(t, backup, nextVersion), "newer release"},
		"moved":            {withScript(t, backup, move), "postgres://db"},
	} {
		t.Run(name, func(t *testing.T) {
			path := files.crash(t)
			_, err := Restore(t.Context(), path, bytes.NewReader(tc.file), nil)
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %v, want %q", err, tc.want)
			}
			files.wantUnchanged(t, path)
		})
	}
}

func TestRestore_RejectedCopyCreatesNoLedger(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	if _, err := Restore(t.Context(), path, strings.NewReader(""), nil); err == nil {
		t.Error("an empty copy was restored")
	}
	if !isMissing(path) {
		t.Error("the ledger was created")
	}
}

func TestRestore_ReadErrorsChangeNothing(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	path := files.crash(t)
	failAfter := func(content []byte) io.Reader {
		return io.MultiReader(bytes.NewReader(content), iotest.ErrReader(io.ErrClosedPipe))
	}
	if _, err := Restore(t.Context(), path, failAfter(files.backup), nil); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v, want the copy's read error", err)
	}
	if _, err := Restore(t.Context(), path, bytes.NewReader(files.main), failAfter(files.wal)); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v, want the log's read error", err)
	}
	files.wantUnchanged(t, path)
}

// atEOF is an empty reader that calls a function.
type atEOF func()

func (f atEOF) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

func TestRestore_Lock(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	path := files.crash(t)
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	if _, err := Restore(t.Context(), path, bytes.NewReader(files.backup), nil); !errors.Is(err, ErrLocked) {
		t.Errorf("while the ledger is open, got %v, want ErrLocked", err)
	}
	requireNoError(t, l.Close())

	compete := atEOF(func() {
		if got := files.describe(t, path); !strings.Contains(got, ErrLocked.Error()) {
			t.Errorf("a server got %q during a restore, want ErrLocked", got)
		}
		if _, err := Restore(t.Context(), path, bytes.NewReader(files.backup), nil); !errors.Is(err, ErrLocked) {
			t.Errorf("a second restore got %v, want ErrLocked", err)
		}
	})
	_, err = Restore(t.Context(), path, io.MultiReader(bytes.NewReader(files.backup), compete), nil)
	requireNoError(t, err)
}

// A cancellation changes nothing until the step that installs the copy.
func TestRestore_CancelledBeforeEachStep(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	for cancelAt := 0; ; cancelAt++ {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		r, err := newReplacement(files.crash(t))
		requireNoError(t, err)
		for i, step := range r.steps(ctx, bytes.NewReader(files.backup), nil) {
			if i == cancelAt {
				cancel()
			}
			if err = step(); err != nil {
				break
			}
			if r.installed {
				if i != cancelAt {
					t.Errorf("step %d installed the copy despite a cancellation before step %d", i, cancelAt)
				}
				return
			}
		}
		if !errors.Is(r.abandon(err), context.Canceled) {
			t.Fatalf("step %d: got %v, want the cancellation", cancelAt, err)
		}
		files.wantUnchanged(t, r.path)
	}
}

// After a crash, a server finds the complete old ledger or the paused copy, or does not start.
func TestRestore_CrashAfterEachStep(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	var states []string
	for done := range len(new(replacement).steps(t.Context(), nil, nil)) {
		r, err := newReplacement(files.crash(t))
		requireNoError(t, err)
		for _, step := range r.steps(t.Context(), bytes.NewReader(files.main), nil)[:done+1] {
			requireNoError(t, step())
		}
		states = append(states, files.describe(t, r.path))
	}
	if diff := cmp.Diff([]string{oldLedger, startRefused, restoredLedger}, slices.Compact(states)); diff != "" {
		t.Errorf("states (-want +got):\n%s", diff)
	}
}

func TestRestore_RemovesOnlyItsOwnPartialFiles(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	path := files.crash(t)
	otherLedgers := filepath.Join(filepath.Dir(path), "other.db.restore.partial")
	for _, dir := range []string{path + ".restore.partial", otherLedgers} {
		requireNoError(t, os.Mkdir(dir, 0o700))
		requireNoError(t, os.WriteFile(filepath.Join(dir, "copy.db"), files.backup, 0o600))
	}
	runningBackup := path + ".nightly.123.partial"
	requireNoError(t, os.WriteFile(runningBackup, nil, 0o600))
	mustRestore(t, path, files.backup)
	if diff := cmp.Diff([]string{runningBackup, otherLedgers}, listBeside(t, path, "*.partial")); diff != "" {
		t.Errorf("files (-want +got):\n%s", diff)
	}
}

func TestRestore_LedgerIsOpenUnderAnotherName(t *testing.T) {
	t.Parallel()
	if !lockable {
		t.Skip("this system cannot lock the ledger file itself")
	}
	files := newLedgerFiles(t)
	path := writeTempFile(t, files.main)
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	defer func() { requireNoError(t, l.Close()) }()
	link := filepath.Join(t.TempDir(), "link.db")
	requireNoError(t, os.Link(path, link))
	_, err = Restore(t.Context(), link, bytes.NewReader(files.backup), nil)
	if !errors.Is(err, ErrLocked) {
		t.Errorf("got %v, want ErrLocked", err)
	}
}

// A restored ledger's main file keeps the backup's mark until the first checkpoint.
func TestRestore_SnapshotOfARestoredLedger(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	source := writeTempFile(t, files.backup)
	l, err := Open(t.Context(), source)
	requireNoError(t, err)
	stored, err := l.Accept(t.Context(), []ledger.Intent{newIntent("late")})
	requireNoError(t, err)
	files.late = stored[0].ID
	main := readFile(t, source)
	wal := readFile(t, source+"-wal")
	requireNoError(t, l.Close())

	path := filepath.Join(t.TempDir(), "notifier.db")
	_, err = Restore(t.Context(), path, bytes.NewReader(main), bytes.NewReader(wal))
	requireNoError(t, err)
	if got := files.describe(t, path); !strings.HasPrefix(got, "early late ledger_rewound") {
		t.Errorf("got %q, want both notifications and a pause", got)
	}
}

func TestRestore_AcceptsAnEarlierSchemaVersion(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	mustRestore(t, files.crash(t), withScript(t, files.backup, `PRAGMA user_version = 1`))
}

func TestRestore_RequiresNoTableOfALaterMigration(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	const beforeRetention = `DROP TABLE retention_deferred; PRAGMA user_version = 16`
	mustRestore(t, files.crash(t), withScript(t, files.backup, beforeRetention))
}

// Until the copy is installed, the kept files are hard links to the ledger's. A server makes the kept log stale, and
// opening the kept ledger would then write that log's pages into the live one.
func TestRestore_KilledBeforeInstallLeavesNoLinks(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	for name, next := range map[string]func(path string){
		"server starts": func(path string) {
			if got := files.describe(t, path); got != oldLedger {
				t.Errorf("the server found %q", got)
			}
		},
		"copy is rejected": func(path string) {
			if _, err := Restore(t.Context(), path, strings.NewReader(""), nil); err == nil {
				t.Error("an empty copy was restored")
			}
		},
	} {
		path := files.crash(t)
		earlier := mustRestore(t, path, files.backup).KeptIn
		requireNoError(t, os.WriteFile(path, files.main, 0o600))
		requireNoError(t, os.WriteFile(path+"-wal", files.wal, 0o600))
		restoreUntilKept(t, path, files.backup)
		next(path)
		if diff := cmp.Diff([]string{earlier}, listBeside(t, path, "*restore*")); diff != "" {
			t.Errorf("%s: directories (-want +got):\n%s", name, diff)
		}
		if !files.isIn(earlier) {
			t.Errorf("%s: the earlier restore's files changed", name)
		}
	}
}

// An operator can link a kept ledger back into place, and still need the log that is beside it.
func TestRestore_KeepsADirectoryThatAnOperatorLinkedBack(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	path := files.crash(t)
	keptIn := mustRestore(t, path, files.backup).KeptIn
	requireNoError(t, os.Remove(path))
	requireNoError(t, os.Link(filepath.Join(keptIn, "notifier.db"), path))
	mustRestore(t, path, files.backup)
	if !files.isIn(keptIn) {
		t.Error("the kept files changed")
	}
}

// The directory of a ledger that was linked back looks like a killed restore's, but can have the only copy of the log.
func TestRestore_KilledRestoreSparesFilesThatAreNotLinks(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	path := files.crash(t)
	kept := filepath.Join(mustRestore(t, path, files.backup).KeptIn, "notifier.db")
	requireNoError(t, os.Remove(path))
	requireNoError(t, os.Link(kept, path))
	requireNoError(t, os.Mkdir(path+workDirSuffix, 0o700))
	requireNoError(t, os.WriteFile(filepath.Join(path+workDirSuffix, stagedName), nil, 0o600))

	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	requireNoError(t, l.Close())
	if !bytes.Equal(readFile(t, kept+"-wal"), files.wal) {
		t.Error("the kept log changed")
	}
	if !isMissing(kept) {
		t.Error("the link to the live ledger remains beside a stale log")
	}
}

// restoreUntilKept leaves the files of a restore that was killed just before it installed the copy. It returns the kept
// directory.
func restoreUntilKept(t *testing.T, path string, content []byte) string {
	t.Helper()
	r, err := newReplacement(path)
	requireNoError(t, err)
	for _, step := range r.steps(t.Context(), bytes.NewReader(content), nil) {
		requireNoError(t, step())
		if r.result.KeptIn != "" {
			break
		}
	}
	return r.result.KeptIn
}

// After a kill between the installation and the log's removal, the old log is still linked to the kept one.
func TestRestore_KilledTwiceSparesTheLogOfAReplacedLedger(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	path := files.crash(t)
	keptIn := mustRestore(t, path, files.backup).KeptIn
	requireNoError(t, os.Link(filepath.Join(keptIn, "notifier.db-wal"), path+"-wal"))
	restoreUntilKept(t, path, files.backup)
	mustRestore(t, path, files.backup)
	if !files.isIn(keptIn) {
		t.Error("the kept files changed")
	}
}

func TestRestore_KilledRestoreSparesAnOperatorsLinks(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	path := files.crash(t)
	saved := filepath.Join(filepath.Dir(path), "saved")
	requireNoError(t, os.Mkdir(saved, 0o700))
	for _, file := range []string{path, path + "-wal"} {
		requireNoError(t, os.Link(file, filepath.Join(saved, filepath.Base(file))))
	}
	restoreUntilKept(t, path, files.backup)
	mustRestore(t, path, files.backup)
	if !files.isIn(saved) {
		t.Error("the operator's files changed")
	}
}
