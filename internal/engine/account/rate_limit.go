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
	tokenGrace = 50 * time.Millisecond
	// maxTokenSpan limits the time span of the tokens that a process reserves in one request.
	maxTokenSpan = 100 * time.Millisecond
	// tokenRequestTimeout limits one request to Rates. tokenRetryDelay is the delay after a
	// failure.
	tokenRequestTimeout = 250 * time.Millisecond
	tokenRetryDelay     = 200 * time.Millisecond
)

// rateLimiter holds this process's unused rate limit tokens for an account. A quarter of the rate
// is reserved for high priority, and all lanes share the rest. It is guarded by Account.mu.
type rateLimiter struct {
	highPriority, shared tokenPool
}

// tokenPool is a pool of n rate limit tokens. Token i becomes usable at the time at + i*every.
type tokenPool struct {
	rates.Pace
	at    time.Time
	every time.Duration
	n     int
	// requestSize is the number of tokens to request next, and nextRequestAt is the earliest time
	// to do so.
	requestSize   int
	nextRequestAt time.Time
}

// newRateLimiter returns nil if there is no rate limit. Below four calls per second, nothing is
// reserved for high priority.
func newRateLimiter(key string, perSecond float64) *rateLimiter {
	if perSecond == 0 {
		return nil
	}
	p := &rateLimiter{}
	own := math.Floor(perSecond / 4)
	p.shared = newTokenPool(key, perSecond-own)
	if own > 0 {
		p.highPriority = newTokenPool(key+"/high", own)
	}
	return p
}

func newTokenPool(key string, perSecond float64) tokenPool {
	every := time.Duration(float64(time.Second+tokenGrace) / perSecond)
	return tokenPool{Pace: rates.Pace{Key: key, Every: every}, every: every, requestSize: 1}
}

// usableTokens discards expired tokens and returns the number that are usable now.
func (s *tokenPool) usableTokens(now time.Time) int {
	if over := now.Add(-tokenGrace).Sub(s.at); s.n > 0 && over > 0 {
		gone := min(s.n, int((over-1)/s.every)+1)
		s.at, s.n = s.at.Add(time.Duration(gone)*s.every), s.n-gone
		s.requestSize = max(1, s.requestSize/2)
	}
	if s.n == 0 || s.at.After(now) {
		return 0
	}
	return min(s.n, int(now.Sub(s.at)/s.every)+1)
}

// consumeTokens consumes n tokens, or puts tokens back if n is negative.
func (s *tokenPool) consumeTokens(n int) {
	s.at, s.n = s.at.Add(time.Duration(n)*s.every), s.n-n
	if s.n == 0 {
		s.requestSize = min(2*s.requestSize, int(maxTokenSpan/s.Every)+1)
	}
}

// timeUntilTokens returns the time until a batch of tokens is usable or, for an empty pool, until it can be refilled.
func (s *tokenPool) timeUntilTokens(now time.Time) time.Duration {
	if s.n == 0 {
		return s.nextRequestAt.Sub(now)
	}
	return s.at.Add(min(tokenGrace/2, time.Duration(s.n-1)*s.every)).Sub(now)
}

// usableTokens returns the number of tokens that a lane may use now.
func (p *rateLimiter) usableTokens(lane notifier.Priority, now time.Time) int {
	n := p.shared.usableTokens(now)
	if lane == notifier.PriorityHigh && p.highPriority.Key != "" {
		n += p.highPriority.usableTokens(now)
	}
	return n
}

// consumeTokens consumes n tokens. The high-priority lane uses its reserved pool first.
func (p *rateLimiter) consumeTokens(lane notifier.Priority, n int, now time.Time) {
	if lane == notifier.PriorityHigh && p.highPriority.Key != "" {
		mine := min(n, p.highPriority.usableTokens(now))
		p.highPriority.consumeTokens(mine)
		n -= mine
	}
	p.shared.consumeTokens(n)
}

// findEmptyPool returns the empty token pool to refill for a lane. It returns nil if no pool is
// empty or it is too early to request more.
func (p *rateLimiter) findEmptyPool(lane notifier.Priority, now time.Time) *tokenPool {
	if s := &p.highPriority; lane == notifier.PriorityHigh && s.Key != "" && s.n == 0 && !now.Before(s.nextRequestAt) {
		return s
	}
	if s := &p.shared; s.n == 0 && !now.Before(s.nextRequestAt) {
		return s
	}
	return nil
}

// timeUntilTokens returns how long a lane with no usable token should wait.
func (p *rateLimiter) timeUntilTokens(lane notifier.Priority, now time.Time) time.Duration {
	d := p.shared.timeUntilTokens(now)
	if lane == notifier.PriorityHigh && p.highPriority.Key != "" {
		d = min(d, p.highPriority.timeUntilTokens(now))
	}
	return max(d, time.Millisecond)
}

// RefillTokens requests more rate limit tokens from Rates. Call it when Next.NeedsTokens is
// true.
func (a *Account) RefillTokens(ctx context.Context) error {
	a.mu.Lock()
	s := a.poolToRefill
	a.poolToRefill = nil
	if s == nil {
		a.mu.Unlock()
		return nil
	}
	p, n := s.Pace, s.requestSize
	a.mu.Unlock()
	requestCtx, cancel := context.WithTimeout(ctx, tokenRequestTimeout)
	defer cancel()
	got, err := a.rates.Take(requestCtx, p, n)
	now := time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case err != nil:
		s.nextRequestAt = now.Add(tokenRetryDelay)
	case got.N == 0:
		s.nextRequestAt = now.Add(got.First)
	default:
		s.at, s.n, s.every = now.Add(got.First), got.N, got.Every
		s.nextRequestAt = time.Time{}
	}
	return err
}
