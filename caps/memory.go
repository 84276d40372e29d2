package caps

import (
	"cmp"
	"container/heap"
	"context"
	"fmt"
	"hash/maphash"
	"sync"
	"time"
)

// Memory stores frequency cap counters in memory. Use it only if a single process uses
// the ledger. At startup, call Fill to restore the counters from the ledger.
//
// Each method call deletes a few expired counters, oldest first, so memory use depends
// only on the sends that are still inside their windows.
type Memory struct {
	// start is the epoch for all times. It uses the monotonic clock, so wall clock
	// changes do not affect expiry.
	start time.Time
	seeds [len(name{})]maphash.Seed

	mu     sync.Mutex
	scopes map[name]*scope
	ends   byEnd
	large  map[name]*largeCounter
}

// scope is the counter for one Cap.Key. It holds the recent sends and the data needed to
// evict the counter when they expire.
type scope struct {
	window
	key name
	// due is when to check whether the counter can be evicted. It is never later than the
	// expiry of the counter's newest send.
	due time.Duration
	at  int // index in the byEnd heap
}

// dropsPerCall is the maximum number of counters that one call to the store checks for
// expiry.
const dropsPerCall = 32

// worthFreeing is the minimum heap capacity, in entries, at which a store that has
// become empty discards its map and heap to release memory.
const worthFreeing = 1024

// NewMemory returns an empty store.
func NewMemory() *Memory {
	return &Memory{
		start: time.Now(), seeds: [...]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		scopes: make(map[name]*scope), large: make(map[name]*largeCounter),
	}
}

// Spend atomically counts one send against all caps, or against none if any cap is at
// its limit. unit identifies the send, and holder identifies one of its destinations,
// such as a device. A unit that is already counted is granted if the other units are below
// the limit. Spend then adds the holder and updates the unit's time to now. After an error,
// nothing was counted.
func (m *Memory) Spend(ctx context.Context, unit, holder string, caps []Cap) (Decision, error) {
	if err := cmp.Or(checkUnit(unit, holder, caps), ctx.Err()); err != nil {
		return Decision{}, fmt.Errorf("spend: %w", err)
	}
	u, h := m.hashName(unit), m.hashName(holder)
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.evictExpired()
	if isLarge(caps) {
		return m.largeCounter(caps[0], now).spend(caps[0], u, now), nil
	}
	d := Decision{Granted: true}
	for _, c := range caps {
		s := m.scopes[m.hashName(c.Key)]
		if s == nil {
			continue
		}
		after := s.delayUntilRoom(u, now, c.Limit, c.Window)
		if after > 0 && d.Granted {
			d = Decision{Denied: c.Name}
		}
		d.After = max(d.After, after)
	}
	if d.Granted {
		for _, c := range caps {
			m.spend(c, u, h, now, now)
		}
	}
	return d, nil
}

// Refund undoes Spend for one holder, such as one of the recipient's devices. The send
// stops counting against the caps once all of its holders are refunded. Call Refund only
// if it is certain that the attempt delivered nothing.
func (m *Memory) Refund(ctx context.Context, unit, holder string, caps []Cap) error {
	if err := cmp.Or(checkUnit(unit, holder, caps), ctx.Err()); err != nil {
		return fmt.Errorf("refund: %w", err)
	}
	u, h := m.hashName(unit), m.hashName(holder)
	m.mu.Lock()
	defer m.mu.Unlock()
	if now := m.evictExpired(); isLarge(caps) {
		m.largeCounter(caps[0], now).remove(u)
		return nil
	}
	for _, c := range caps {
		if s := m.scopes[m.hashName(c.Key)]; s != nil {
			s.refund(u, h)
			m.rescheduleExpiry(s)
		}
	}
	return nil
}

// Fill restores a past send to a cap's counter, even if the count then exceeds the
// limit. A time in the future is treated as now. Fill does nothing if the send is older
// than the cap's window, or if the same unit and holder are already recorded with a
// later time.
func (m *Memory) Fill(ctx context.Context, c Cap, unit, holder string, at time.Time) error {
	if err := cmp.Or(checkUnit(unit, holder, []Cap{c}), ctx.Err()); err != nil {
		return fmt.Errorf("fill: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.evictExpired()
	then := now - max(0, time.Since(at))
	switch {
	case !inWindow(then, now, c.Window):
	case c.Large:
		counter, u := m.largeCounter(c, now), m.hashName(unit)
		counter.usage(now)
		counter.add(u, max(counter.remove(u), counter.indexOf(max(then, now-maxWindow))))
	default:
		m.spend(c, m.hashName(unit), m.hashName(holder), then, now)
	}
	return nil
}

// evictExpired evicts up to dropsPerCall expired entries and returns the current time.
func (m *Memory) evictExpired() time.Duration {
	now := time.Since(m.start)
	for range dropsPerCall {
		if len(m.ends) == 0 || m.ends[0].due > now {
			break
		}
		m.ends[0].prune(now)
		m.rescheduleExpiry(m.ends[0])
	}
	if len(m.ends) == 0 && cap(m.ends) >= worthFreeing {
		// Maps and slices do not shrink, so replace them.
		m.scopes, m.ends = make(map[name]*scope), nil
	}
	return now
}

func (m *Memory) spend(c Cap, u, h name, at, now time.Duration) {
	key := m.hashName(c.Key)
	s := m.scopes[key]
	if s == nil {
		s = &scope{key: key, due: at + c.Window}
		m.scopes[key] = s
		heap.Push(&m.ends, s)
	}
	s.prune(now)
	s.spend(u, h, at, c.Window) // can only delay expiry, so evictExpired can update the heap later
}

// rescheduleExpiry reschedules a counter's expiry check, or deletes the counter if it holds no
// sends.
func (m *Memory) rescheduleExpiry(s *scope) {
	if len(s.units) == 0 {
		heap.Remove(&m.ends, s.at)
		delete(m.scopes, s.key)
		return
	}
	s.due = s.window.expiresAt()
	heap.Fix(&m.ends, s.at)
}

func (m *Memory) hashName(s string) name {
	return name{maphash.String(m.seeds[0], s), maphash.String(m.seeds[1], s)}
}

// byEnd is a min-heap of counters, ordered by the time of their next expiry check.
type byEnd []*scope

func (h byEnd) Len() int           { return len(h) }
func (h byEnd) Less(i, j int) bool { return h[i].due < h[j].due }
func (h byEnd) Swap(i, j int)      { h[i], h[j] = h[j], h[i]; h[i].at, h[j].at = i, j }

func (h *byEnd) Push(x any) {
	s := x.(*scope)
	s.at = len(*h)
	*h = append(*h, s)
}

func (h *byEnd) Pop() any {
	last := len(*h) - 1
	s := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return s
}
