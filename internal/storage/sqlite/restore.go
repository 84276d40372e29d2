package sqlite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/notifier/notifier/internal/storage/osfile"
)

// RestoreResult describes a successful Restore.
type RestoreResult struct {
	// KeptIn is the new directory that has the replaced ledger's files, or "" if there were none. Housekeeping deletes
	// them a week after the pause is resumed.
	KeptIn string
	// Warning describes damage to the backup's indexes, or a log that may be missing, or is "".
	Warning string
}

// Restore replaces the ledger at path, which may be missing or damaged, with a copy. wal is the copy's write-ahead log,
// or nil. The next Open creates a notifier.PauseRewound, whether or not Backup made the copy.
//
// The ledger is changed only after the copy is verified, and its files are kept. It is safe to repeat a call that failed
// or was killed. The error wraps ErrLocked if another process has the ledger open.
func Restore(ctx context.Context, path string, from, wal io.Reader) (_ RestoreResult, err error) {
	path, err = followLinks(path)
	if err != nil {
		return RestoreResult{}, err
	}
	r, err := newReplacement(path)
	if err != nil {
		return RestoreResult{}, err
	}
	locked, err := r.lock()
	if err != nil {
		return RestoreResult{}, err
	}
	defer func() { err = errors.Join(err, locked.unlock()) }()
	if err := removeKilledRestore(path); err != nil {
		return RestoreResult{}, fmt.Errorf("the ledger is unchanged: cannot clean up after an interrupted restore: "+
			"delete nothing, fix the permissions or the disk, and repeat the command: %w", err)
	}
	for _, step := range r.steps(ctx, from, wal) {
		if err := step(); err != nil {
			return RestoreResult{}, r.abandon(err)
		}
	}
	return r.result, nil
}

// followLinks is like realPath, but also follows a link to a missing file, which is where Open would create the ledger.
func followLinks(path string) (string, error) {
	path, err := realPath(path) // it rejects a loop of links
	if err != nil {
		return "", err
	}
	target, err := os.Readlink(path)
	if err != nil {
		return path, nil
	}
	if !filepath.IsAbs(target) {
		target = filepath.Join(filepath.Dir(path), target)
	}
	return followLinks(target)
}

const (
	workDirSuffix  = ".restore.partial"
	stagedName     = "copy.db"
	keptPrefix     = "before-restore-"
	keptTimeLayout = "20060102T150405.000000Z"
)

// replacement is a restore of the ledger at path.
type replacement struct {
	path string
	// workDir is on the ledger's file system, so that one rename installs the copy. Its name is fixed, so that the next
	// restore or server finds the directory of a restore that was killed. The ledger's lock protects it.
	workDir   string
	owner     fileOwner
	installed bool
	result    RestoreResult
}

func newReplacement(path string) (*replacement, error) {
	owner, err := findOwner(path)
	if err != nil {
		return nil, err
	}
	return &replacement{path: path, workDir: path + workDirSuffix, owner: owner}, nil
}

func (r *replacement) stagedPath() string { return filepath.Join(r.workDir, stagedName) }

// lock locks the ledger without creating it. Even a failed attempt can create the lock file, which the server must be
// able to open.
func (r *replacement) lock() (locks, error) {
	locked, lockErr := lockLedger(r.path, 0)
	if errors.Is(lockErr, ErrLocked) {
		return locks{}, lockErr
	}
	ownerErr := r.owner.give(r.path + ".lock")
	if lockErr != nil {
		return locks{}, lockErr
	}
	if ownerErr != nil {
		return locks{}, errors.Join(ownerErr, locked.unlock())
	}
	return locked, nil
}

// steps are ordered so that a crash is safe at any point. The old ledger stays complete until install, and its path
// always exists. Afterwards, verifyBeforeOpen rejects the copy for as long as the old write-ahead log is beside it.
func (r *replacement) steps(ctx context.Context, from, wal io.Reader) []func() error {
	stage := func() (err error) {
		r.result.Warning, err = stageCopy(ctx, r.stagedPath(), from, wal)
		return err
	}
	return []func() error{
		func() error { return r.makeDir(r.workDir) },
		stage,
		func() error { return r.owner.give(r.stagedPath()) },
		r.keepOldFiles,
		ctx.Err, // the last chance to cancel
		r.install,
		r.removeSidecars,
		r.removeWorkDir,
	}
}

func (r *replacement) removeWorkDir() error { return os.RemoveAll(r.workDir) }

// makeDir creates a private directory, which the ledger's owner can remove even if root is killed while it fills it.
func (r *replacement) makeDir(dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	return r.owner.give(dir)
}

// sidecarsOf returns the files that SQLite keeps beside the ledger, and would apply to its replacement.
func sidecarsOf(ledger string) []string {
	return []string{ledger + "-wal", ledger + "-shm", ledger + "-journal"}
}

// keepOldFiles saves the ledger's files in a new directory, which appears only when it is complete.
func (r *replacement) keepOldFiles() error {
	files := slices.DeleteFunc(append(sidecarsOf(r.path), r.path), isMissing)
	if len(files) == 0 {
		return nil
	}
	collected := filepath.Join(r.workDir, "old")
	if err := r.makeDir(collected); err != nil {
		return err
	}
	for _, file := range files {
		if err := r.linkOrCopy(file, filepath.Join(collected, filepath.Base(file))); err != nil {
			return err
		}
	}
	if err := osfile.SyncDir(collected); err != nil {
		return err
	}
	// The names sort by time. If the name is taken, the rename fails and replaces nothing.
	dir := filepath.Dir(r.path)
	keptIn := filepath.Join(dir, keptPrefix+time.Now().UTC().Format(keptTimeLayout))
	if err := os.Rename(collected, keptIn); err != nil {
		return err
	}
	r.result.KeptIn = keptIn
	return osfile.SyncDir(dir)
}

func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// linkOrCopy copies the file only where there are no hard links, because the disk may lack room for a third ledger.
func (r *replacement) linkOrCopy(from, to string) error {
	if os.Link(from, to) == nil {
		return nil
	}
	f, err := os.Open(from)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := writeNewFile(to, f); err != nil {
		return err
	}
	return r.owner.give(to)
}

func (r *replacement) install() error {
	if err := os.Rename(r.stagedPath(), r.path); err != nil {
		return err
	}
	r.installed = true
	return osfile.SyncDir(filepath.Dir(r.path))
}

func (r *replacement) removeSidecars() error {
	for _, file := range sidecarsOf(r.path) {
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return osfile.SyncDir(filepath.Dir(r.path))
}

// abandon cleans up after a step's error, and returns the error to report.
func (r *replacement) abandon(cause error) error {
	if !r.installed {
		unchanged := fmt.Errorf("the ledger is unchanged: %w", cause)
		if err := os.RemoveAll(r.result.KeptIn); err != nil {
			return errors.Join(unchanged, err) // the work directory remains, so that removeKilledRestore tries again
		}
		return errors.Join(unchanged, r.removeWorkDir())
	}
	incomplete := fmt.Errorf("the restore is incomplete, so repeat it before you start the server: %w", cause)
	if r.result.KeptIn != "" {
		incomplete = fmt.Errorf("%w; the replaced ledger is in %s", incomplete, r.result.KeptIn)
	}
	return errors.Join(incomplete, r.removeWorkDir())
}
