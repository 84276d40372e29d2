//go:build unix

package descriptors

import (
	"math"
	"syscall"
)

// processLimit returns the soft limit, which the Go runtime raises to about the hard
// limit at startup.
func processLimit() uint64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return math.MaxUint64
	}
	return uint64(limit.Cur)
}
