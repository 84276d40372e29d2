package sqlite

import (
	"path/filepath"

	"golang.org/x/sys/unix"
)

// isOnNetworkShare reports whether the file at path, or its directory if the file does not exist, is on NFS or SMB.
func isOnNetworkShare(path string) bool {
	var info unix.Statfs_t
	if unix.Statfs(path, &info) != nil && unix.Statfs(filepath.Dir(path), &info) != nil {
		return false
	}
	switch uint32(info.Type) {
	case unix.NFS_SUPER_MAGIC, unix.SMB_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC:
		return true
	}
	return false
}
