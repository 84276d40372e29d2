//go:build !linux

package sqlite

// isOnNetworkShare detects shares only on Linux.
func isOnNetworkShare(string) bool { return false }
