//go:build !linux

package sqlite

// yieldThread yields the CPU only on Linux.
func yieldThread() {}
