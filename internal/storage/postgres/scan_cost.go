package postgres

import "time"

// scanIntervalFactor is the minimum interval between expensive scans, as a multiple of their duration.
const scanIntervalFactor = 20

// scanCost spaces out a scan that is slow while vacuum cannot remove dead index entries. Those slow every scan, so the
// faster of the last two counts. One stall of the server must not postpone the search for the accepts that it delayed.
type scanCost struct{ last, previous time.Duration }

func (c *scanCost) record(took time.Duration) {
	c.previous = c.last
	c.last = took
}

// interval returns the minimum time until the next scan.
func (c *scanCost) interval() time.Duration { return scanIntervalFactor * min(c.last, c.previous) }
