package sqlite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/notifier/notifier"
)

// keptAfterResume is how long a replaced ledger outlives the pause after its restore.
const keptAfterResume = 7 * 24 * time.Hour

// ReplacedLedgers returns the names of the directories beside the ledger in which Restore has kept its earlier files,
// oldest first. An erasure does not reach those files.
func (l *Ledger) ReplacedLedgers() (names []string, err error) {
	entries, err := os.ReadDir(filepath.Dir(l.file.path))
	if err != nil {
		return nil, fmt.Errorf("list the replaced ledgers: %w", err)
	}
	for _, entry := range entries {
		if !entry.IsDir() || keptAt(entry.Name()).IsZero() {
			continue
		}
		// Ledgers that share a directory have different file names.
		if kept := l.keptPath(entry.Name()); len(slices.DeleteFunc(append(sidecarsOf(kept), kept), isMissing)) > 0 {
			names = append(names, entry.Name())
		}
	}
	return names, nil
}

// keptAt returns the time in the name of a directory that Restore created, or zero for any other name.
func keptAt(name string) time.Time {
	at, _ := time.Parse(keptPrefix+keptTimeLayout, name)
	return at
}

func (l *Ledger) keptPath(dir string) string {
	return filepath.Join(filepath.Dir(l.file.path), dir, filepath.Base(l.file.path))
}

// deleteReplacedLedgers deletes the replaced ledgers once the latest restore has been over for keptAfterResume. Until the
// resume, they are the operator's record of what the backup lacks.
func (l *Ledger) deleteReplacedLedgers(ctx context.Context) error {
	resumedAt, err := l.RewindResumedAt(ctx)
	if err != nil || resumedAt.IsZero() || l.now().Sub(resumedAt) < keptAfterResume {
		return err
	}
	active, err := l.Pauses(ctx)
	if err != nil || slices.ContainsFunc(active, func(p notifier.Pause) bool { return p.Cause == notifier.PauseRewound }) {
		return err
	}
	names, err := l.ReplacedLedgers()
	for _, name := range names {
		if keptAt(name).Before(resumedAt) {
			err = errors.Join(err, l.deleteReplacedLedger(l.keptPath(name)))
		}
	}
	return err
}

// deleteReplacedLedger deletes the ledger at kept, unless a server has it open. It leaves any other file in its directory.
func (l *Ledger) deleteReplacedLedger(kept string) error {
	// Closing a hard link to the live ledger would drop SQLite's locks.
	if linked, err := isHardLink(kept, l.file.path); linked || err != nil {
		return err
	}
	// Only a server creates the lock file. Without it, locking would need free space, and the disk may be full.
	if !isMissing(kept + ".lock") {
		locked, err := lockLedger(kept, 0)
		if errors.Is(err, ErrLocked) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := locked.unlock(); err != nil {
			return err
		}
	}
	for _, file := range append(sidecarsOf(kept), kept+".lock", kept) {
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	_ = os.Remove(filepath.Dir(kept)) // fails if other files remain
	slog.Info("deleted the ledger that a restore replaced", "ledger", kept)
	return nil
}
