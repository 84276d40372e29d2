package sqlite

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/storage/osfile"
)

// ErrLocked is returned when another process has the ledger open.
var ErrLocked = errors.New("ledger is in use")

// locks keeps other processes out of the ledger. beside is an adjacent .lock file, whose lock still applies if the
// ledger file is replaced. itself is the ledger file, whose lock also covers hard links.
type locks struct{ beside, itself *os.File }

// lockable reports whether the ledger file can be locked without blocking SQLite's own locks. On macOS and the BSDs,
// flock(2) conflicts with those, so only the .lock file is locked and hard links go undetected.
const lockable = runtime.GOOS == "linux" || runtime.GOOS == "windows"

// lockLedger takes both locks. If the ledger file is missing, create is os.O_CREATE to create it, or 0 to take only the
// first lock. They are held until unlock or process exit. Call unlock only after closing SQLite, because closing any
// descriptor of the file would drop SQLite's POSIX locks.
func lockLedger(path string, create int) (k locks, err error) {
	if k.beside, err = lockSidecar(path); err != nil {
		return k, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, k.unlock())
		}
	}()
	// The ledger contains addresses, so create it readable only by its owner. SQLite gives the WAL
	// files the same mode.
	k.itself, err = os.OpenFile(path, os.O_RDWR|create, 0o600)
	if create == 0 && errors.Is(err, fs.ErrNotExist) {
		return k, nil
	}
	if err != nil {
		return k, fmt.Errorf("open ledger %q: %w", path, err)
	}
	ok := true
	if lockable {
		ok, err = osfile.TryLock(k.itself, lockedPast)
	}
	switch {
	case err != nil:
		return k, fmt.Errorf("lock ledger %q: %w", path, err)
	case !ok:
		return k, fmt.Errorf("%w: another process has the file %q open under another name; stop that process, or use a separate ledger (ledger: sqlite:other.db)", ErrLocked, path)
	}
	return k, nil
}

// ledgerFile identifies the file that was opened at path. Only the writer uses it.
type ledgerFile struct {
	path   string
	file   os.FileInfo
	looked time.Time
}

// moveCheckInterval is the interval between checks that the file is still at its path.
const moveCheckInterval = time.Second

// checkNotMoved returns an error if the file was moved, removed or replaced, because further writes would be
// lost at the next restart.
func (p *ledgerFile) checkNotMoved() error {
	if time.Since(p.looked) < moveCheckInterval {
		return nil
	}
	now, err := os.Stat(p.path)
	if err == nil && !os.SameFile(p.file, now) {
		err = errors.New("the file was replaced")
	}
	if err != nil {
		return fmt.Errorf("the ledger was moved or removed while open; put the file back or restore a backup: %w", err)
	}
	p.looked = time.Now()
	return nil
}

// unlock releases the locks explicitly, because a child process that is being forked may briefly keep
// the files open.
func (k locks) unlock() error {
	var errs []error
	if k.itself != nil {
		errs = append(errs, osfile.Unlock(k.itself, lockedPast), k.itself.Close())
	}
	if k.beside != nil {
		errs = append(errs, osfile.Unlock(k.beside, lockedByte), k.beside.Close())
	}
	return errors.Join(errs...)
}

// These are the byte offsets to lock on systems that lock byte ranges. They lie beyond the end of the .lock file and of
// any ledger, so that both stay readable.
const (
	lockedByte = 1 << 20
	lockedPast = 1 << 62
)

func lockSidecar(path string) (*os.File, error) {
	f, err := os.OpenFile(path+".lock", os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open the lock file of ledger %q: %w", path, err)
	}
	ok, err := osfile.TryLock(f, lockedByte)
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("lock ledger %q: %w", path, err)
	}
	if !ok {
		who := describeLockHolder(f)
		f.Close()
		return nil, fmt.Errorf("%w: %s has %q open; stop that process, or use a separate ledger (ledger: sqlite:other.db)", ErrLocked, who, path)
	}
	// The process ID is used only in the error message above.
	if err := errors.Join(f.Truncate(0), writeAt(f, strconv.Itoa(os.Getpid()))); err != nil {
		return nil, errors.Join(fmt.Errorf("write the lock file of ledger %q: %w", path, err), f.Close())
	}
	return f, nil
}

func writeAt(f *os.File, s string) error {
	_, err := f.WriteAt([]byte(s), 0)
	return err
}

func describeLockHolder(r io.Reader) string {
	b, err := io.ReadAll(io.LimitReader(r, 20))
	pid := strings.TrimSpace(string(b))
	if _, bad := strconv.Atoi(pid); err != nil || bad != nil {
		return "another process"
	}
	if pid == "1" {
		return "the main process of a container"
	}
	return "process " + pid
}
