package clock

import (
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// bootTime returns the time since boot, including time spent suspended, which the
// monotonic clock of package time omits.
//
// Reading CLOCK_BOOTTIME takes a system call, so the value is cached and extrapolated
// for up to bootCacheTTL. The cache is bypassed when the wall and monotonic clocks have
// drifted apart, which is the sign of a suspend.
func bootTime(now time.Time) time.Duration {
	if now == now.Round(0) {
		return 0 // only the virtual time of testing/synctest lacks a monotonic reading, and real time must not affect it
	}
	if last := lastBoot.Load(); last != nil {
		elapsed := now.Sub(last.mono)
		drift := now.Round(0).Sub(last.wall) - elapsed
		if elapsed < bootCacheTTL && drift.Abs() < time.Millisecond {
			return last.boot + elapsed
		}
	}
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		return 0
	}
	boot := time.Duration(ts.Nano())
	// Cache the readings only if both clocks were read at nearly the same instant. The goroutine
	// may have been descheduled between the two reads.
	if time.Since(now) < time.Millisecond {
		lastBoot.Store(&Reading{mono: now, wall: now.Round(0), boot: boot})
	}
	return boot
}

const bootCacheTTL = 100 * time.Millisecond

// lastBoot caches the most recent reading of the boot clock.
var lastBoot atomic.Pointer[Reading]
