package rates

import (
	"context"
	"fmt"
	"time"
)

const (
	// storeTimeout limits how long an unresponsive store delays a request.
	storeTimeout = 100 * time.Millisecond
	// maxReservation limits one reservation to the slots in this much time.
	maxReservation = 100 * time.Millisecond
	// minBackoff is the minimum time between store calls while the limit is exhausted. Slots that become free
	// meanwhile are not lost.
	minBackoff = 20 * time.Millisecond
)

// Limit is a rate limiter, shared across processes, for work that cannot be delayed,
// such as API requests.
//
// After an idle second it admits a burst of one second's worth of requests (at least
// one), and then the steady rate. It admits at most (t + 1) × rate requests in any t
// seconds.
//
// While Redis is unavailable, each process admits its share; see [Redis]. One extra
// burst is possible when Redis fails or recovers.
type Limit struct {
	store store
	pace  Pace

	// lock guards the fields below and is held during store calls, so concurrent requests share one round
	// trip. It is a channel so that waiting can be cancelled.
	lock chan struct{}
	// held is the number of reserved, unused slots. The first starts at l.next. A slot can be used early, but not
	// late.
	held  int
	next  time.Time
	every time.Duration
	// size is the number of slots to request in the next reservation, which is not made before fullUntil.
	size      int
	fullUntil time.Time
}

// store is implemented by Memory and Redis.
type store interface {
	Take(ctx context.Context, p Pace, n int) (Slots, error)
}

// NewLimit returns the limiter for key. Limiters with the same store and key share one
// limit and must use the same rate.
func NewLimit(from store, key string, perSecond float64) *Limit {
	every := time.Duration(ceilMicros(time.Duration(float64(time.Second)/perSecond))) * time.Microsecond
	// ahead is the time from the first slot of a burst to the last. It must not be zero, which selects the default.
	ahead := max(time.Microsecond, time.Duration(int(perSecond)-1)*every)
	return &Limit{store: from, pace: Pace{Key: key, Every: every, Ahead: ahead}, lock: make(chan struct{}, 1), size: 1}
}

// Admit admits one request, or returns how long to wait before retrying. It returns an
// error if the store fails or ctx is done.
func (l *Limit) Admit(ctx context.Context) (wait time.Duration, err error) {
	select {
	case l.lock <- struct{}{}:
		defer func() { <-l.lock }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	now := time.Now()
	l.dropExpired(now)
	if l.held == 0 {
		if wait := l.fullUntil.Sub(now); wait > 0 {
			return wait, nil
		}
		if wait, err = l.reserveSlots(ctx); wait > 0 || err != nil {
			return wait, err
		}
	}
	l.held--
	l.next = l.next.Add(l.every)
	return 0, nil
}

// dropExpired discards the slots that are in the past. Using them would allow an extra burst after every idle
// period.
func (l *Limit) dropExpired(now time.Time) {
	if l.held == 0 || !l.next.Before(now) {
		return
	}
	late := min(l.held, int((now.Sub(l.next)-1)/l.every)+1)
	l.held -= late
	l.next = l.next.Add(time.Duration(late) * l.every)
	l.size = max(1, l.size/2) // demand is lower than the reservation
}

// reserveSlots reserves slots from the store, or returns the time until one is free. It ignores the
// cancellation of ctx, because other requests are waiting for the result.
func (l *Limit) reserveSlots(ctx context.Context) (wait time.Duration, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()
	got, err := l.store.Take(ctx, l.pace, l.size)
	if err != nil {
		return 0, fmt.Errorf("check rate limit: %w", err)
	}
	now := time.Now()
	if got.N == 0 {
		wait = max(got.First, minBackoff)
		l.fullUntil = now.Add(wait)
		return wait, nil
	}
	l.held, l.next, l.every = got.N, now.Add(got.First), got.Every
	l.size = min(2*l.size, int(maxReservation/l.pace.Every)+1)
	return 0, nil
}
