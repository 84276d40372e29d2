//go:build !linux

package cli

// withLowPriority calls do. It lowers the CPU priority only on Linux.
func withLowPriority(do func() error) error { return do() }
