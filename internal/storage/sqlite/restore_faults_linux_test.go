//go:build amd64 || arm64

package sqlite

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit"
)

// faultDrill restores one copy over a killed server's ledger.
type faultDrill struct {
	files ledgerFiles
	copy  string
	// restored is the description of the restored ledger.
	restored string
}

// forEachCopy runs a test with each kind of copy for which SQLite makes different writes.
func forEachCopy(t *testing.T, test func(*testing.T, faultDrill)) {
	files := newLedgerFiles(t)
	snapshot := writeTempFile(t, files.main)
	requireNoError(t, os.WriteFile(snapshot+"-wal", files.wal, 0o600))
	for name, d := range map[string]faultDrill{
		"backup":   {files, writeTempFile(t, files.backup), restoredLedger},
		"snapshot": {files, snapshot, "early late ledger_rewound"},
	} {
		t.Run(name, func(t *testing.T) { test(t, d) })
	}
}

// serviceUser returns the user who owns the ledger if root runs the tests, and otherwise 0.
func serviceUser() int {
	if os.Geteuid() == 0 {
		return 1001
	}
	return 0
}

// newLedger returns the path of a killed server's ledger that belongs to serviceUser.
func (d faultDrill) newLedger(t *testing.T) string {
	t.Helper()
	path := d.files.crash(t)
	if user := serviceUser(); user != 0 {
		dir := filepath.Dir(path)
		for _, file := range append(listBeside(t, path, "*"), dir, filepath.Dir(dir)) {
			requireNoError(t, os.Chown(file, user, user))
		}
	}
	return path
}

// atEachCall injects a fault at each system call of a restore, and passes the result to check. It then checks that the
// ledger's owner can repeat the restore.
func (d faultDrill) atEachCall(t *testing.T, f fault, check func(t *testing.T, path string, got childOutcome)) {
	calls := childRestore{Ledger: d.newLedger(t), Copy: d.copy}.run(t).calls
	for at, call := range calls {
		t.Run(fmt.Sprintf("%d %s", at, call), func(t *testing.T) {
			path := d.newLedger(t)
			check(t, path, childRestore{Ledger: path, Copy: d.copy, Fault: f, At: at}.run(t))
			if got := (childRestore{Ledger: path, Copy: d.copy, User: serviceUser()}).run(t); got.failure != "" {
				t.Fatalf("the repeated restore failed: %s", got.failure)
			}
			d.wantRestored(t, path)
		})
	}
}

func (d faultDrill) wantRestored(t *testing.T, path string) {
	t.Helper()
	if left := listBeside(t, path, "*.partial"); len(left) > 0 {
		t.Errorf("the restore left %q", left)
	}
	if kept := listBeside(t, path, "before-restore-*"); len(kept) == 0 || !d.files.isIn(kept[0]) {
		t.Errorf("the first of %q does not have the complete old ledger", kept)
	}
	if got := d.describeClone(t, path); got != d.restored {
		t.Errorf("got %q, want %q", got, d.restored)
	}
}

// describeClone describes what a server would find at path, without changing the files there.
func (d faultDrill) describeClone(t *testing.T, path string) string {
	t.Helper()
	clone := t.TempDir()
	requireNoError(t, os.CopyFS(clone, os.DirFS(filepath.Dir(path))))
	return d.files.describe(t, filepath.Join(clone, filepath.Base(path)))
}

// checkReport checks that a restore's result is true: it succeeded, changed nothing, or must be repeated.
func (d faultDrill) checkReport(t *testing.T, path string, got childOutcome) {
	switch {
	case got.failure == "":
		d.wantRestored(t, path)
	case strings.Contains(got.failure, "repeat it"):
		if state := d.describeClone(t, path); state != startRefused && state != d.restored {
			t.Errorf("got %q after the error %q", state, got.failure)
		}
		if !strings.Contains(got.failure, "before-restore-") {
			t.Errorf("the error %q does not name the replaced ledger", got.failure)
		}
	default:
		d.files.wantUnchanged(t, path)
	}
}

func TestRestore_KilledAtEachSystemCall(t *testing.T) {
	restoreIfChild(t)
	testkit.RequireThorough(t)
	t.Parallel()
	forEachCopy(t, func(t *testing.T, d faultDrill) {
		var states []string
		d.atEachCall(t, kill, func(t *testing.T, path string, got childOutcome) {
			if !got.killed {
				t.Fatalf("the child was not killed: %+v", got)
			}
			states = append(states, d.describeClone(t, path))
		})
		if diff := cmp.Diff([]string{oldLedger, startRefused, d.restored}, slices.Compact(states)); diff != "" {
			t.Errorf("states (-want +got):\n%s", diff)
		}
	})
}

func TestRestore_DiskFullAtEachSystemCall(t *testing.T) {
	restoreIfChild(t)
	testkit.RequireThorough(t)
	t.Parallel()
	forEachCopy(t, func(t *testing.T, d faultDrill) { d.atEachCall(t, fullDisk, d.checkReport) })
}

func TestRestore_ErrorAtEachSystemCall(t *testing.T) {
	restoreIfChild(t)
	testkit.RequireThorough(t)
	t.Parallel()
	forEachCopy(t, func(t *testing.T, d faultDrill) { d.atEachCall(t, ioError, d.checkReport) })
}

func TestRestore_DiskFullDuringAnIndexRebuild(t *testing.T) {
	restoreIfChild(t)
	testkit.RequireThorough(t)
	t.Parallel()
	files := newLedgerFiles(t)
	backup := backUp(t, withCorruptIndex(t, files.main, "third"))
	d := faultDrill{files, writeTempFile(t, backup), restoredLedger}
	calls := childRestore{Ledger: d.newLedger(t), Copy: d.copy}.run(t).calls
	path := d.newLedger(t)
	got := childRestore{Ledger: path, Copy: d.copy, Fault: fullDisk, At: len(calls) / 2}.run(t)
	if !strings.Contains(got.failure, "rebuild the index") {
		t.Errorf("got %q, want the rebuild's error", got.failure)
	}
	files.wantUnchanged(t, path)
}

// A lock file that belongs to root would stop the server.
func TestRestore_DiskFullLeavesAUsableLockFile(t *testing.T) {
	restoreIfChild(t)
	testkit.RequireThorough(t)
	t.Parallel()
	files := newLedgerFiles(t)
	d := faultDrill{files, writeTempFile(t, files.backup), restoredLedger}
	path := d.newLedger(t)
	requireNoError(t, os.Remove(path+".lock"))
	if got := (childRestore{Ledger: path, Copy: d.copy, Fault: fullDisk, At: 1}).run(t); !strings.Contains(got.failure, "write the lock file") {
		t.Fatalf("got %q, want the lock file's error", got.failure)
	}
	if got := (childRestore{Ledger: path, Copy: d.copy, User: serviceUser()}).run(t); got.failure != "" {
		t.Errorf("the ledger's owner got %q", got.failure)
	}
}

func TestRestore_WithoutHardLinks(t *testing.T) {
	restoreIfChild(t)
	testkit.RequireThorough(t)
	t.Parallel()
	forEachCopy(t, func(t *testing.T, d faultDrill) {
		path := d.newLedger(t)
		if got := (childRestore{Ledger: path, Copy: d.copy, Fault: noLinks}).run(t); got.failure != "" {
			t.Fatal(got.failure)
		}
		d.wantRestored(t, path)
		want, err := statOwner(path)
		requireNoError(t, err)
		for _, file := range listBeside(t, path, "before-restore-*/*") {
			if got, err := statOwner(file); err != nil || got != want {
				t.Errorf("%s belongs to %v (%v), want %v", file, got, err, want)
			}
		}
	})
}

// A power cut can undo any change that is not synced, so each step must be durable before the next one depends on it.
func TestRestore_SyncsBeforeEachRename(t *testing.T) {
	restoreIfChild(t)
	testkit.RequireThorough(t)
	t.Parallel()
	const staged = "notifier.db.restore.partial/copy.db"
	forEachCopy(t, func(t *testing.T, d faultDrill) {
		calls := childRestore{Ledger: d.newLedger(t), Copy: d.copy}.run(t).calls
		calls = slices.DeleteFunc(calls, func(call string) bool {
			isOnTheCopy := strings.HasSuffix(call, staged)
			return !isOnTheCopy && !slices.Contains([]string{"link", "rename", "remove", "sync .", "sync notifier.db.restore.partial/old"}, call)
		})
		want := []string{
			"write " + staged, "sync " + staged,
			"link", "sync notifier.db.restore.partial/old",
			"rename", "sync .", // the old files' directory
			"rename", "sync .", // the copy
			"remove", "sync .", // the old log
			"remove", // the work directory
		}
		calls = slices.Compact(calls)
		if diff := cmp.Diff(want, calls[max(0, len(calls)-len(want)):]); diff != "" {
			t.Errorf("the last system calls (-want +got):\n%s", diff)
		}
	})
}
