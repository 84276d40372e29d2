package servertest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// workspace is this process's temporary directory, with a subdirectory per server. The process
// holds a lock on a file in it, so an unlocked workspace is abandoned and can be removed.
var workspace struct {
	mu   sync.Mutex
	dir  string
	lock *os.File
}

const (
	workspacePattern = "servertest-*"
	workspaceLock    = "lock"
)

func newServerDir(name string) (string, error) {
	workspace.mu.Lock()
	defer workspace.mu.Unlock()
	for attempt := 0; workspace.dir == ""; attempt++ {
		dir, lock, err := makeWorkspace()
		if err == nil {
			workspace.dir, workspace.lock = dir, lock
		} else if attempt == 5 {
			return "", fmt.Errorf("make a folder for test servers: %w", err)
		}
	}
	dir, err := os.MkdirTemp(workspace.dir, name+"-*")
	if err != nil {
		return "", fmt.Errorf("make a folder for %s: %w", name, err)
	}
	return dir, os.Chmod(dir, 0o711)
}

// makeWorkspace removes abandoned workspaces and creates a new one. Another process may remove the
// new one before it is locked. That returns an error, and the caller retries.
func makeWorkspace() (string, *os.File, error) {
	base := chooseTempDir()
	removeAbandonedWorkspaces(base)
	dir, err := os.MkdirTemp(base, workspacePattern)
	if err != nil {
		return "", nil, err
	}
	// Postgres may run as another user, who must be able to traverse the directory.
	if err := os.Chmod(dir, 0o711); err != nil {
		return "", nil, err
	}
	lock, err := tryLock(filepath.Join(dir, workspaceLock))
	if err != nil {
		return "", nil, err
	}
	if _, err := os.Stat(filepath.Join(dir, workspaceLock)); err != nil {
		_ = lock.Close()
		return "", nil, err
	}
	return dir, lock, nil
}

func removeAbandonedWorkspaces(base string) {
	left, _ := filepath.Glob(filepath.Join(base, workspacePattern))
	for _, dir := range left {
		name := filepath.Join(dir, workspaceLock)
		if _, err := os.Stat(name); err != nil {
			continue // not a workspace, or not locked yet
		}
		if lock, err := tryLock(name); err == nil {
			_ = os.RemoveAll(dir)
			_ = lock.Close()
		}
	}
}

func removeWorkspace() {
	workspace.mu.Lock()
	defer workspace.mu.Unlock()
	if workspace.dir == "" {
		return
	}
	_ = os.RemoveAll(workspace.dir)
	_ = workspace.lock.Close()
	workspace.dir, workspace.lock = "", nil
}

// tryLock opens a file and locks it until it is closed or the process exits.
func tryLock(name string) (*os.File, error) {
	file, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = file.Close()
		return nil, err
	}
	return file, nil
}

// chooseTempDir returns a temporary directory that the Postgres user can traverse.
func chooseTempDir() string {
	for _, dir := range []string{os.TempDir(), "/tmp", "/var/tmp"} {
		if os.Getuid() != 0 || isTraversable(dir) {
			return dir
		}
	}
	return os.TempDir()
}

// isTraversable reports whether every user can traverse dir and its parents.
func isTraversable(dir string) bool {
	for ; ; dir = filepath.Dir(dir) {
		info, err := os.Stat(dir)
		if err != nil || info.Mode().Perm()&0o001 == 0 {
			return false
		}
		if dir == filepath.Dir(dir) {
			return true
		}
	}
}

// copyTree copies a directory of regular files to a new path. If owner is not nil, it owns the copy.
func copyTree(from, to string, owner *syscall.Credential) error {
	return filepath.WalkDir(from, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, name)
		if err != nil {
			return err
		}
		target := filepath.Join(to, rel)
		switch {
		case entry.IsDir():
			err = os.Mkdir(target, 0o700)
		case entry.Type().IsRegular():
			err = copyFile(name, target)
		default:
			err = fmt.Errorf("copy %s: neither a folder nor a plain file", name)
		}
		if err != nil || owner == nil {
			return err
		}
		return os.Chown(target, int(owner.Uid), int(owner.Gid))
	})
}

func copyFile(from, to string) (err error) {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	_, err = out.ReadFrom(in)
	return err
}
