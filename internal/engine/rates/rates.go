// Package rates enforces rate limits across processes. Callers reserve slots: evenly
// spaced times at which one call may start.
//
// The slots of a [Pace] are at least Every apart, so n slots span at least (n-1) ×
// Every. Unused slots do not accumulate, so there is no burst after an idle period.
// Slots are reserved in batches, slightly in advance, to avoid a round trip per call.
//
// Calls may reach the provider less evenly than they start, and a process that crashes
// wastes up to [Ahead] of reserved slots. See [Redis] for the behaviour during an
// outage.
package rates

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// Ahead is how far in advance slots can be reserved by default. It limits the capacity
// that one process can hold or waste.
const Ahead = 250 * time.Millisecond

// Pace defines a rate limit.
type Pace struct {
	// Key identifies the limit. Paces with equal keys share slots.
	Key string
	// Every is the interval between slots.
	Every time.Duration
	// Ahead, if not zero, overrides the Ahead constant. Using slots early turns it
	// into a burst allowance; see Limit.
	Ahead time.Duration
}

func (p *Pace) lookaheadMicros() int64 { return cmp.Or(p.Ahead, Ahead).Microseconds() }

// Slots is a reservation of evenly spaced start times, one per call.
type Slots struct {
	// N is the number of slots.
	N int
	// First is the delay until the first slot or, if N is zero, until the caller
	// should retry.
	First time.Duration
	// Every is the interval between slots. It can exceed Pace.Every while the process
	// is limited to its local share.
	Every time.Duration
}

// maxInterval limits Every and Ahead, so that the arithmetic stays exact.
const maxInterval = 24 * time.Hour

// checkRequest returns an error if the arguments are invalid or ctx is done.
func checkRequest(ctx context.Context, p Pace, n int) error {
	switch {
	case p.Key == "":
		return errors.New("reserve rate limit capacity: the key in Pace.Key is empty")
	case p.Every < time.Microsecond || p.Every > maxInterval:
		return fmt.Errorf("reserve capacity under rate limit %q: invalid interval %s: requests must be between %s and %s apart", p.Key, p.Every, time.Microsecond, maxInterval)
	case p.Ahead < 0 || p.Ahead > maxInterval:
		return fmt.Errorf("reserve capacity under rate limit %q: invalid lookahead %s: must be between 0 and %s", p.Key, p.Ahead, maxInterval)
	case n < 1:
		return fmt.Errorf("reserve capacity under rate limit %q: invalid count %d: must be 1 or more", p.Key, n)
	}
	return ctx.Err()
}

// schedule is the time of a rate limit's next free slot, in microseconds.
type schedule int64

// reserveSlots reserves up to n slots within the lookahead, and returns the delay until the first. If none is
// available, it returns the delay until one is.
func (s *schedule) reserveSlots(now, every, ahead int64, n int) (granted int, from int64) {
	next := max(int64(*s), now)
	if next > now+ahead+every {
		next = now + ahead // the clock was set back, or the interval was longer
	}
	if next > now+ahead {
		return 0, next - now - ahead
	}
	granted = int(min(int64(n), (now+ahead-next)/every+1))
	*s = schedule(next + int64(granted)*every)
	return granted, next - now
}

func ceilMicros(d time.Duration) int64 { return (d + time.Microsecond - 1).Microseconds() }

func newSlots(granted int, from, every int64) Slots {
	return Slots{N: granted, First: time.Duration(from) * time.Microsecond, Every: time.Duration(every) * time.Microsecond}
}
