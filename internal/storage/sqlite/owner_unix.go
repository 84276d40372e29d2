//go:build unix

package sqlite

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// fileOwner is the user and group that must own a ledger's files, so that the server can open them after root has
// created or restored it.
type fileOwner struct{ uid, gid int }

// findOwner returns the owner of a ledger. If the ledger is missing, or root has copied a file over it, the lock file
// that the server left identifies the owner. A missing ledger otherwise belongs to the owner of the directory.
func findOwner(ledger string) (fileOwner, error) {
	owner, err := statOwner(ledger)
	missing := errors.Is(err, fs.ErrNotExist)
	if err != nil && !missing {
		return fileOwner{}, err
	}
	if !missing && owner.uid != 0 {
		return owner, nil
	}
	// Root's lock file may be from a restore that was killed.
	if lockOwner, err := statOwner(ledger + ".lock"); err == nil && lockOwner.uid != 0 {
		return lockOwner, nil
	}
	if missing {
		return statOwner(filepath.Dir(ledger))
	}
	return owner, nil
}

func statOwner(path string) (fileOwner, error) {
	info, err := os.Stat(path)
	if err != nil {
		return fileOwner{}, err
	}
	stat := info.Sys().(*syscall.Stat_t)
	return fileOwner{uid: int(stat.Uid), gid: int(stat.Gid)}, nil
}

// give makes o the owner of a file. It does nothing unless the process runs as root.
func (o fileOwner) give(path string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	return os.Lchown(path, o.uid, o.gid)
}
