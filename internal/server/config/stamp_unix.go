//go:build unix

package config

import (
	"errors"

	"golang.org/x/sys/unix"
)

// readStamp follows symbolic links. ok is false if the metadata is unavailable.
func readStamp(path string) (s stamp, ok bool) {
	var info unix.Stat_t
	if err := unix.Stat(path, &info); err != nil {
		return stamp{}, errors.Is(err, unix.ENOENT)
	}
	return stamp{
		device:    uint64(info.Dev),
		inode:     info.Ino,
		size:      info.Size,
		modified:  info.Mtim.Nano(),
		changed:   info.Ctim.Nano(),
		isRegular: info.Mode&unix.S_IFMT == unix.S_IFREG,
		isDir:     info.Mode&unix.S_IFMT == unix.S_IFDIR,
	}, true
}
