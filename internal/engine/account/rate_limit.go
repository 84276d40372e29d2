package account

import (
	"context"
	"math"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/rates"
)

// Rates is the rate limiter that all processes share. It issues tokens, each of which allows
// one call to start at a given time.
type Rates interface {
	Take(ctx context.Context, p rates.Pace, n int) (rates.Slots, error)
}

const (
	// tokenGrace is how long a token stays valid after its scheduled time, to allow for batching
	// and scheduling delays. Each second's tokens are spread over a second plus tokenGrace, so late
	// calls cannot exceed the rate limit.
	paceLate = 50 * time.Millisecond
	// paceAtOnce limits the time span of the tokens that a process reserves in one request.
	paceAtOnce = 100 * time.Millisecond
	// tokenRequestTimeout limits one request to Rates. tokenRetryDelay is the delay after a
	// failure.
	paceTimeout = 250 * time.Millisecond
	paceRefused = 200 * time.Millisecond
)

// pace holds this process's unused rate limit tokens for an account. A quarter of the rate
// is reserved for high priority, and all lanes share the rest. It is guarded by Account.mu.
type pace struct {
	own, shared starts
}

// starts is a pool of n rate limit tokens. Token i becomes usable at the time at + i*every.
type starts struct {
	rates.Pace
	at    time.Time
	every time.Duration
	n     int
	// requestSize is the number of tokens to request next, and nextRequestAt is the earliest time
	// to do so.
	size  int
	askAt time.Time
}

// newPace returns nil if there is no rate limit. Below four calls per second, nothing is
// reserved for high priority.
func newPace(key string, perSecond float64) *pace {
	if perSecond == 0 {
		return nil
	}
	p := &pace{}
	own := math.Floor(perSecond / 4)
	p.shared = newStarts(key, perSecond-own)
	if own > 0 {
		p.own = newStarts(key+"/high", own)
	}
	return p
}

func newStarts(key string, perSecond float64) starts {
	every := time.Duration(float64(time.Second+paceLate) / perSecond)
	return starts{Pace: rates.Pace{Key: key, Every: every}, every: every, size: 1}
}

// ready discards expired tokens and returns the number that are usable now.
func (s *starts) ready(now time.Time) int {
	if over := now.Add(-paceLate).Sub(s.at); s.n > 0 && over > 0 {
		gone := min(s.n, int((over-1)/s.every)+1)
		s.at, s.n = s.at.Add(time.Duration(gone)*s.every), s.n-gone
		s.size = max(1, s.size/2)
	}
	if s.n == 0 || s.at.After(now) {
		return 0
	}
	return min(s.n, int(now.Sub(s.at)/s.every)+1)
}

// move consumes n tokens, or puts tokens back if n is negative.
func (s *starts) move(n int) {
	s.at, s.n = s.at.Add(time.Duration(n)*s.every), s.n-n
	if s.n == 0 {
		s.size = min(2*s.size, int(paceAtOnce/s.Every)+1)
	}
}

// sleep returns the time until a batch of tokens is usable or, if the pool is empty, until
// more can be requested.
func (s *starts) sleep(now time.Time) time.Duration {
	if s.n == 0 {
		return s.askAt.Sub(now)
	}
	return s.at.Add(min(paceLate/2, time.Duration(s.n-1)*s.every)).Sub(now)
}

// ready returns the number of tokens that a lane may use now.
func (p *pace) ready(lane notifier.Priority, now time.Time) int {
	n := p.shared.ready(now)
	if lane == notifier.PriorityHigh && p.own.Key != "" {
		n += p.own.ready(now)
	}
	return n
}

// use consumes n tokens. The high-priority lane uses its reserved pool first.
func (p *pace) use(lane notifier.Priority, n int, now time.Time) {
	if lane == notifier.PriorityHigh && p.own.Key != "" {
		mine := min(n, p.own.ready(now))
		p.own.move(mine)
		n -= mine
	}
	p.shared.move(n)
}

// wants returns the empty token pool to refill for a lane. It returns nil if no pool is
// empty or it is too early to request more.
func (p *pace) wants(lane notifier.Priority, now time.Time) *starts {
	if s := &p.own; lane == notifier.PriorityHigh && s.Key != "" && s.n == 0 && !now.Before(s.askAt) {
		return s
	}
	if s := &p.shared; s.n == 0 && !now.Before(s.askAt) {
		return s
	}
	return nil
}

// sleep returns how long a lane with no usable token should wait.
func (p *pace) sleep(lane notifier.Priority, now time.Time) time.Duration {
	d := p.shared.sleep(now)
	if lane == notifier.PriorityHigh && p.own.Key != "" {
		d = min(d, p.own.sleep(now))
	}
	return max(d, time.Millisecond)
}

// AskForStarts requests more rate limit tokens from Rates. Call it when Next.LacksStarts is
// true.
func (a *Account) AskForStarts(ctx context.Context) error {
	a.mu.Lock()
	s := a.lacks
	a.lacks = nil
	if s == nil {
		a.mu.Unlock()
		return nil
	}
	p, n := s.Pace, s.size
	a.mu.Unlock()
	asking, cancel := context.WithTimeout(ctx, paceTimeout)
	defer cancel()
	got, err := a.rates.Take(asking, p, n)
	now := time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case err != nil:
		s.askAt = now.Add(paceRefused)
	case got.N == 0:
		s.askAt = now.Add(got.First)
	default:
		s.at, s.n, s.every = now.Add(got.First), got.N, got.Every
		s.askAt = time.Time{}
	}
	return err
}
