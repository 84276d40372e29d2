package rates

import (
	"context"
	"sync"
	"time"
)

// Memory is a rate limit store for a single process.
type Memory struct {
	// start is the epoch for all times. It uses the monotonic clock.
	start time.Time

	mu    sync.Mutex
	paces map[string]*schedule
}

// NewMemory returns an empty store. It permanently keeps a few bytes per key used.
func NewMemory() *Memory { return &Memory{start: time.Now(), paces: map[string]*schedule{}} }

// Take reserves up to n slots. If none are available, Slots.First is the retry delay.
func (m *Memory) Take(ctx context.Context, p Pace, n int) (Slots, error) {
	if err := checkRequest(ctx, p, n); err != nil {
		return Slots{}, err
	}
	return m.reserveSlots(&p, ceilMicros(p.Every), n), nil
}

// reserveSlots reserves up to n slots that are every microseconds apart. It ignores p.Every, so that the Redis store
// can pass a longer interval when it falls back to this process's share of the rate.
func (m *Memory) reserveSlots(p *Pace, every int64, n int) Slots {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.paces[p.Key]
	if s == nil {
		s = new(schedule)
		m.paces[p.Key] = s
	}
	granted, from := s.reserveSlots(time.Since(m.start).Microseconds(), every, p.lookaheadMicros(), n)
	return newSlots(granted, from, every)
}
