package sqlite

import (
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

// afterRestore is a ledger that has just been restored. Its clock can jump forward.
type afterRestore struct {
	*Ledger
	t      *testing.T
	keptIn string
	ahead  atomic.Int64
}

func openAfterRestore(t *testing.T) *afterRestore {
	t.Helper()
	files := newLedgerFiles(t)
	path := files.crash(t)
	r := &afterRestore{t: t, keptIn: mustRestore(t, path, files.backup).KeptIn}
	var err error
	r.Ledger, err = Open(t.Context(), path, WithClock(func() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) }))
	requireNoError(t, err)
	t.Cleanup(func() { requireNoError(t, r.Close()) })
	return r
}

func (r *afterRestore) resume() {
	r.t.Helper()
	pauses, err := r.Pauses(r.t.Context())
	requireNoError(r.t, err)
	_, _, err = r.Resume(r.t.Context(), pauses[0].ID, "ann", "")
	requireNoError(r.t, err)
}

// wantKeptAfter lets time pass, runs the housekeeping, and checks whether the replaced ledger remains.
func (r *afterRestore) wantKeptAfter(d time.Duration, want bool, when string) {
	r.t.Helper()
	r.ahead.Add(int64(d))
	requireNoError(r.t, ledgertest.RunJobs(r.t.Context(), r.Housekeeping()))
	names, err := r.ReplacedLedgers()
	requireNoError(r.t, err)
	listed := slices.Contains(names, filepath.Base(r.keptIn))
	if exists := !isMissing(filepath.Join(r.keptIn, "notifier.db")); listed != want || exists != want {
		r.t.Fatalf("%s: listed: %t, exists: %t; want %t", when, listed, exists, want)
	}
}

func TestReplacedLedger_IsDeletedAWeekAfterTheResume(t *testing.T) {
	t.Parallel()
	const week = 7 * 24 * time.Hour
	r := openAfterRestore(t)
	r.wantKeptAfter(4*week, true, "while paused")
	r.resume()
	r.wantKeptAfter(week-time.Hour, true, "within a week of the resume")

	_, err := r.Pause(t.Context(), notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound})
	requireNoError(t, err)
	r.wantKeptAfter(week, true, "during another rewind")
	r.resume()

	locked, err := lockLedger(filepath.Join(r.keptIn, "notifier.db"), 0)
	requireNoError(t, err)
	r.wantKeptAfter(week, true, "while a server has it open")
	requireNoError(t, locked.unlock())
	r.wantKeptAfter(0, false, "a week after the resume")
	if !isMissing(r.keptIn) {
		t.Errorf("%s remains", r.keptIn)
	}
}

func TestReplacedLedger_OtherFilesRemain(t *testing.T) {
	t.Parallel()
	r := openAfterRestore(t)
	others := []string{
		filepath.Join(r.keptIn, "notes.txt"),
		filepath.Join(r.keptIn+"-keep", "notifier.db"),
		filepath.Join(r.keptIn, "../before-restore-20200101T000000.000000Z/staging.db"),
		filepath.Join(r.keptIn, "../before-restore-29990101T000000.000000Z/notifier.db"), // its restore was never resumed
	}
	for _, file := range others {
		requireNoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
		requireNoError(t, os.WriteFile(file, nil, 0o600))
	}
	r.resume()
	r.wantKeptAfter(keptAfterResume, false, "a week after the resume")
	for _, file := range others {
		if isMissing(file) {
			t.Errorf("%s was deleted", file)
		}
	}
}

// Locking the link would drop the live ledger's locks.
func TestReplacedLedger_HardLinkToTheLiveLedgerRemains(t *testing.T) {
	t.Parallel()
	r := openAfterRestore(t)
	kept := filepath.Join(r.keptIn, "notifier.db")
	requireNoError(t, os.Remove(kept))
	requireNoError(t, os.Link(r.file.path, kept))
	r.resume()
	r.wantKeptAfter(keptAfterResume, true, "a week after the resume")
}
