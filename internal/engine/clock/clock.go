// Package clock measures time for the delivery engine. It times leases in a way that
// survives system suspend and clock adjustments, converts between local time and the
// ledger database's time, and provides cheap timeouts for provider calls.
package clock

import (
	"context"
	"time"
)

// Reading is one instant as seen by the monotonic, wall and boot clocks. No single
// clock notices every interruption of the process: the monotonic clock stops during
// system suspend, and the wall clock can be set back.
type Reading struct {
	mono time.Time
	wall time.Time
	boot time.Duration
}

// Read returns the current time on all three clocks.
func Read() Reading {
	now := time.Now()
	return Reading{mono: now, wall: now.Round(0), boot: bootTime(now)}
}

// Time returns the value of time.Now when the reading was taken.
func (r Reading) Time() time.Time { return r.mono }

// Sub returns the time elapsed from earlier to r on whichever clock advanced most.
// Overestimating is safe, because it only makes a worker give up its lease sooner.
func (r Reading) Sub(earlier Reading) time.Duration {
	return max(r.mono.Sub(earlier.mono), r.wall.Sub(earlier.wall), r.boot-earlier.boot)
}

// Period is the time for which a lease or a permit is valid, measured locally.
type Period struct {
	Start  Reading
	Length time.Duration
}

// Remaining returns the time left at now. It is negative after the period has ended.
func (p *Period) Remaining(now Reading) time.Duration { return p.Length - now.Sub(p.Start) }

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Wait blocks until a ticker or timer fires on c. It returns false if ctx is done first.
func Wait(ctx context.Context, c <-chan time.Time) bool {
	select {
	case <-c:
		return true
	case <-ctx.Done():
		return false
	}
}
