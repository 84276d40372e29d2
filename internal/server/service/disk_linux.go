package service

import "syscall"

// measureDisk returns the space of the file system that contains dir.
func measureDisk(dir string) (diskSpace, error) {
	var info syscall.Statfs_t
	err := syscall.Statfs(dir, &info)
	block := uint64(info.Frsize) // Bsize is only the preferred size of a transfer
	return diskSpace{total: info.Blocks * block, free: info.Bavail * block}, err
}
