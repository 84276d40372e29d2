package clock

import (
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"
)

// The extrapolated value matches the real clock, and a suspend invalidates the cache.
func TestBootTime(t *testing.T) { // not parallel: it modifies lastBoot
	read := func() time.Duration {
		var ts unix.Timespec
		if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
			t.Fatal(err)
		}
		return time.Duration(ts.Nano())
	}
	for range 1000 {
		before := read()
		got := bootTime(time.Now())
		if after := read(); got < before-time.Millisecond || got > after+time.Millisecond {
			t.Fatalf("got %v, between %v and %v by the clock", got, before, after)
		}
	}
	now := time.Now()
	lastBoot.Store(&Reading{mono: now, wall: now.Round(0), boot: 1})
	if got := bootTime(now); got != 1 {
		t.Fatalf("got %v: the clock was read again at once", got)
	}
	// Simulate a one-hour suspend since the cached reading.
	lastBoot.Store(&Reading{mono: now, wall: now.Round(0).Add(-time.Hour), boot: 1})
	if got := bootTime(now); got == 1 {
		t.Error("the reading from before a suspension was used")
	}
}

// On a busy machine, real time would otherwise expire the leases and caches of tests that run in virtual time.
func TestRead_VirtualTimeIgnoresRealTime(t *testing.T) { // not parallel: it modifies lastBoot
	lastBoot.Store(nil)
	synctest.Test(t, func(t *testing.T) {
		began := Read()
		time.Sleep(bootCacheTTL)
		for pause := unix.NsecToTimespec(int64(2 * bootCacheTTL)); unix.Nanosleep(&pause, &pause) == unix.EINTR; {
		}
		if got := Read().Sub(began); got != bootCacheTTL {
			t.Errorf("got %v, want %v", got, bootCacheTTL)
		}
	})
}
