package clock

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSub_UsesClockThatAdvancedMost(t *testing.T) {
	t.Parallel()
	now := Read()
	for name, r := range map[string]Reading{
		"monotonic": {mono: now.mono.Add(-time.Hour), wall: now.wall, boot: now.boot},
		"wall":      {mono: now.mono, wall: now.wall.Add(-time.Hour), boot: now.boot},
		"boot":      {mono: now.mono, wall: now.wall, boot: now.boot - time.Hour},
		"wall set back": {mono: now.mono.Add(-time.Hour), wall: now.wall.Add(time.Hour),
			boot: now.boot - time.Hour},
	} {
		if got := Read().Sub(r); got < time.Hour || got > time.Hour+time.Minute {
			t.Errorf("%s: got %v, want an hour", name, got)
		}
	}
}

// The estimate of the ledger's clock is kept while query results agree with it, and follows clock
// changes.
func TestLedgerClock(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var c Ledger
		// The database reads its clock halfway through the query.
		query := func(off, takes time.Duration) {
			queried := time.Now()
			<-time.After(takes)
			c.Observe(queried, queried.Add(takes/2+off).Round(0))
		}
		for _, s := range []struct {
			name             string
			off, takes, want time.Duration
		}{
			{"offset smaller than the query time", time.Millisecond, 4 * time.Millisecond, 0},
			{"ahead, slow query", time.Minute, 8 * time.Second, time.Minute - 4*time.Second},
			{"fast query improves the estimate", time.Minute, 2 * time.Millisecond, time.Minute - time.Millisecond},
			{"slow query keeps the estimate", time.Minute, 8 * time.Second, time.Minute - time.Millisecond},
			{"set back", -time.Hour, 2 * time.Millisecond, -time.Hour - time.Millisecond},
		} {
			query(s.off, s.takes)
			if got := c.Now().Sub(time.Now().Round(0)); got != s.want {
				t.Errorf("%s: %v ahead of local time, want %v", s.name, got, s.want)
			}
			if now := time.Now(); !c.ToLocal(c.FromLocal(now)).Equal(now) {
				t.Errorf("%s: ToLocal is not the inverse of FromLocal", s.name)
			}
		}
	})
}

func TestLedgerClock_ResetsOnceAfterAWallClockStep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for step, want := range map[time.Duration]bool{10 * time.Minute: true, -2 * time.Second: true, time.Second: false} {
			var c Ledger
			resets := func() bool {
				before := c.last.Load()
				c.Observe(time.Now(), time.Now().Add(time.Hour))
				return c.last.Load() != before
			}
			resets()
			p := c.last.Load()
			p.local.wall = p.local.wall.Add(-step)
			if got := resets(); got != want {
				t.Errorf("step of %v: got reset=%t, want %t", step, got, want)
			}
			if resets() {
				t.Errorf("step of %v: the next query reset the estimate too", step)
			}
		}
	})
}
