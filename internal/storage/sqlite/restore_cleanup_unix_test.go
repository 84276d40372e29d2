//go:build unix

package sqlite

import (
	"bytes"
	"context"
	"errors"
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The test is not parallel, because it captures the default logger's output.
func TestOpen_WarnsIfAKilledRestoreRemains(t *testing.T) {
	if os.Geteuid() == 0 {
		t.Skip("root can remove any file")
	}
	files := newLedgerFiles(t)
	path := files.crash(t)
	workDir := path + workDirSuffix
	requireNoError(t, os.Mkdir(workDir, 0o700))
	requireNoError(t, os.WriteFile(filepath.Join(workDir, stagedName), nil, 0o600))
	requireNoError(t, os.Chmod(workDir, 0o500))
	t.Cleanup(func() { _ = os.Chmod(workDir, 0o700) })

	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	start := func() string {
		logged.Reset()
		if got := files.describe(t, path); got != oldLedger {
			t.Errorf("the server found %q", got)
		}
		return logged.String()
	}

	if got := start(); !strings.Contains(got, "interrupted restore") || !strings.Contains(got, workDir) {
		t.Errorf("got the log %q, want a warning that names %s", got, workDir)
	}
	requireNoError(t, os.Chmod(workDir, 0o700))
	for _, when := range []string{"once the files can be removed", "without a killed restore"} {
		if got := start(); got != "" {
			t.Errorf("%s: got the log %q", when, got)
		}
	}
}

// The test is not parallel, because a failed removal writes to the default logger.
func TestOpen_RepeatsAFailedRemovalOfLinks(t *testing.T) {
	if os.Geteuid() == 0 {
		t.Skip("root can remove any file")
	}
	files := newLedgerFiles(t)
	path := files.crash(t)
	keptIn := restoreUntilKept(t, path, files.backup)
	requireNoError(t, os.Chmod(keptIn, 0o500))
	t.Cleanup(func() { _ = os.Chmod(keptIn, 0o700) })

	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	if got := files.describe(t, path); got != oldLedger {
		t.Errorf("the server found %q", got)
	}
	// The error names the first file. If that were the ledger's link, a kill could leave the log's link forever.
	if want := filepath.Join(keptIn, "notifier.db-wal"); !strings.Contains(logged.String(), want) {
		t.Errorf("got the log %q, want a warning that names %s", logged.String(), want)
	}

	requireNoError(t, os.Chmod(keptIn, 0o700))
	if got := files.describe(t, path); got != oldLedger {
		t.Errorf("the restarted server found %q", got)
	}
	if !isMissing(filepath.Join(keptIn, "notifier.db")) {
		t.Error("the link to the live ledger remains")
	}
}

func TestRestore_LinksAreRemovedOnceTheirDirectoryIsFixed(t *testing.T) {
	t.Parallel()
	if os.Geteuid() == 0 {
		t.Skip("root can remove any file")
	}
	files := newLedgerFiles(t)
	for _, mode := range []os.FileMode{0o500, 0} {
		path := files.crash(t)
		keptIn := restoreUntilKept(t, path, files.backup)
		requireNoError(t, os.Chmod(keptIn, mode))
		if _, err := Restore(t.Context(), path, bytes.NewReader(files.backup), nil); err == nil || !strings.Contains(err.Error(), keptIn) {
			t.Errorf("mode %v: got %v, want an error that names %s", mode, err, keptIn)
		}
		requireNoError(t, os.Chmod(keptIn, 0o700))
		wantNoLinksAfterAStart(t, files, path)
	}
}

// A later directory without links must not hide the error, or the work directory would be removed.
func TestRestore_RepeatsAFailedRemovalBesideALaterDirectory(t *testing.T) {
	t.Parallel()
	if os.Geteuid() == 0 {
		t.Skip("root can remove any file")
	}
	files := newLedgerFiles(t)
	path := files.crash(t)
	keptIn := restoreUntilKept(t, path, files.backup)
	later := keptIn + "-later"
	requireNoError(t, os.Mkdir(later, 0o700))
	requireNoError(t, os.Chmod(keptIn, 0o500))
	if _, err := Restore(t.Context(), path, bytes.NewReader(files.backup), nil); !errors.Is(err, os.ErrPermission) {
		t.Errorf("got %v, want the removal's error", err)
	}
	requireNoError(t, os.Chmod(keptIn, 0o700))
	requireNoError(t, os.Remove(later))
	wantNoLinksAfterAStart(t, files, path)
}

func TestRestore_LinksThatAFailedRestoreLeftAreRemovedLater(t *testing.T) {
	t.Parallel()
	if os.Geteuid() == 0 {
		t.Skip("root can remove any file")
	}
	files := newLedgerFiles(t)
	r, err := newReplacement(files.crash(t))
	requireNoError(t, err)
	r.result.KeptIn = restoreUntilKept(t, r.path, files.backup)
	requireNoError(t, os.Chmod(r.result.KeptIn, 0o500))
	if err := r.abandon(context.Canceled); !errors.Is(err, os.ErrPermission) {
		t.Errorf("got %v, want the removal's error", err)
	}
	requireNoError(t, os.Chmod(r.result.KeptIn, 0o700))
	wantNoLinksAfterAStart(t, files, r.path)
}

func TestOpen_RemovesLinksBesideUnreadableDirectories(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	path := files.crash(t)
	keptIn := restoreUntilKept(t, path, files.backup)
	earlier := filepath.Join(filepath.Dir(path), keptPrefix+"0")
	requireNoError(t, os.Mkdir(earlier, 0o700))
	for _, dir := range []string{earlier, path + workDirSuffix} {
		requireNoError(t, os.Chmod(dir, 0))
		t.Cleanup(func() { _ = os.Chmod(dir, 0o700) })
	}
	if got := files.describe(t, path); got != oldLedger {
		t.Errorf("the server found %q", got)
	}
	if !isMissing(keptIn) {
		t.Error("the links to the live ledger remain")
	}
}

func TestRestore_MissingLedgerBesideAnUnreadableDirectory(t *testing.T) {
	t.Parallel()
	files := newLedgerFiles(t)
	path := files.crash(t)
	keptIn := restoreUntilKept(t, path, files.backup)
	requireNoError(t, os.Remove(path))
	requireNoError(t, os.Chmod(keptIn, 0))
	mustRestore(t, path, files.backup)
	requireNoError(t, os.Chmod(keptIn, 0o700))
	if !files.isIn(keptIn) {
		t.Error("the only copy of the old ledger changed")
	}
}

func wantNoLinksAfterAStart(t *testing.T, files ledgerFiles, path string) {
	t.Helper()
	if got := files.describe(t, path); got != oldLedger {
		t.Errorf("the server found %q", got)
	}
	if left := listBeside(t, path, "*restore*"); len(left) > 0 {
		t.Errorf("%q remain", left)
	}
}
