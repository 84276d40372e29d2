// Package storeclock tracks time in the conformance suites for claims and caps, which run against
// both a fake clock and a real server's clock.
package storeclock

import "time"

// Clock is the clock of a store under test.
type Clock struct {
	pass   func(time.Duration)
	slack  time.Duration
	start  time.Time
	passed time.Duration
}

// New returns a clock that starts now. pass advances the store's time, and may fall short by up to
// slack.
func New(pass func(time.Duration), slack time.Duration) *Clock {
	return &Clock{pass: pass, slack: slack, start: time.Now()}
}

// Pass advances the clock by d.
func (c *Clock) Pass(d time.Duration) {
	c.pass(d + c.slack)
	c.passed += d
}

// Beside returns the tolerance for time assertions. With a real clock, it includes the time that
// elapsed outside Pass, plus a millisecond for the server's rounding.
func (c *Clock) Beside() time.Duration {
	if d := time.Since(c.start) - c.passed; d > 0 {
		return d + c.slack + time.Millisecond
	}
	return c.slack
}
