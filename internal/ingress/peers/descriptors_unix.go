//go:build unix

package peers

import (
	"math"
	"syscall"
)

// descriptorLimit returns the soft limit, which the Go runtime raises to about the hard
// limit at startup.
func descriptorLimit() uint64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return math.MaxUint64
	}
	return uint64(limit.Cur)
}
