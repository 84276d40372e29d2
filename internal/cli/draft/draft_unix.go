//go:build unix

package draft

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"
)

// lock waits for an exclusive lock, which ends when f is closed or the process dies.
func lock(ctx context.Context, f *os.File) error {
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.ENOLCK) {
			return nil // some network file systems have no locks
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) && !errors.Is(err, syscall.EINTR) {
			return err
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// KeepAccess gives the draft the owner, group and mode of the file that it will replace.
func (f *File) KeepAccess(of fs.FileInfo) error {
	stat := of.Sys().(*syscall.Stat_t)
	if f.Chown(int(stat.Uid), int(stat.Gid)) != nil { // only root can give a file away
		if err := f.Chown(-1, int(stat.Gid)); err != nil {
			return err
		}
	}
	return f.Chmod(of.Mode().Perm())
}
