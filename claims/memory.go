package claims

import (
	"cmp"
	"container/heap"
	"context"
	"fmt"
	"hash/maphash"
	"sync"
	"time"
	"unique"
)

// Memory is an in-process claim store for a process that has exclusive use of its
// ledger.
//
// Each call evicts some expired entries, oldest first, so memory use is bounded by the
// live claims and tombstones.
type Memory struct {
	// start is the epoch for all times. It uses the monotonic clock, so wall clock
	// changes do not affect expiry.
	start time.Time
	seeds [len(digest{})]maphash.Seed

	mu      sync.Mutex
	entries map[digest]*entry
	ends    byEnd
	minted  int64 // last fence issued by AcquireNext
}

// digest is a 128-bit hash of a string. Each store uses random seeds, so callers
// cannot craft collisions.
type digest [2]uint64

// entry is a claim, or a tombstone once outcome is set.
type entry struct {
	key       digest
	fence     int64
	owner     unique.Handle[string]
	ends      time.Duration
	outcome   unique.Handle[string]
	writtenAt time.Duration
	at        int // index in the byEnd heap
}

// dropsPerCall is the maximum number of expired entries that one call to the store
// deletes. A call adds at most one entry, so expired entries do not accumulate.
const dropsPerCall = 32

// worthFreeing is the minimum heap capacity, in entries, at which a store that has
// become empty discards its map and heap to release memory.
const worthFreeing = 1024

// NewMemory returns an empty store.
func NewMemory() *Memory {
	return &Memory{
		start: time.Now(), seeds: [...]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		entries: make(map[digest]*entry),
	}
}

// Acquire tries to take the claim for the duration ttl. If another attempt holds the
// claim, that is reported in Answer.Status, not as an error. After an error, nothing has
// changed.
func (m *Memory) Acquire(ctx context.Context, c Claim, ttl time.Duration) (Answer, error) {
	if err := cmp.Or(c.validateWithTTL(ttl), ctx.Err()); err != nil {
		return Answer{}, fmt.Errorf("acquire: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.evictExpired()
	e := m.findEntry(c.Key, now)
	status := e.statusFor(c)
	if status == StatusGranted {
		if e == nil {
			e = m.addEntry(c, now+ttl)
		}
		m.extendExpiry(e, now+ttl)
	}
	return e.toAnswer(status, now), nil
}

// AcquireNext is like Acquire but generates the fence, for programs that have no ledger
// to issue one. The fence is higher than all earlier fences and at least the current
// Unix time in microseconds. Pass Answer.Fence to Renew, Release and WriteTombstone. The status
// is StatusGranted, StatusHeld or StatusDone.
//
// A second call with the same owner is treated as a retry and gets the same claim, so
// owner must be unique per attempt. Do not mix Acquire and AcquireNext on one key.
//
// A stalled process can resume after its claim has expired, so two processes may act at
// once. To prevent that, the system that they write to must reject any fence below the
// highest it has seen. If that system cannot check fences, a ledger must authorize each
// write.
func (m *Memory) AcquireNext(ctx context.Context, key, owner string, ttl time.Duration) (Answer, error) {
	c := Claim{Key: key, Fence: 1, Owner: owner}
	if err := cmp.Or(c.validateWithTTL(ttl), ctx.Err()); err != nil {
		return Answer{}, fmt.Errorf("acquire: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.evictExpired()
	e := m.findEntry(key, now)
	switch {
	case e == nil:
		m.minted = max(m.minted+1, time.Now().UnixMicro())
		c.Fence = m.minted
		e = m.addEntry(c, now+ttl)
	case e.isTombstone():
		return e.toAnswer(StatusDone, now), nil
	case e.owner.Value() != owner:
		return e.toAnswer(StatusHeld, now), nil
	}
	m.extendExpiry(e, now+ttl)
	return e.toAnswer(StatusGranted, now), nil
}

// Renew extends the claim to at least ttl from now and reports whether the caller still
// holds it. A claim that has expired or was replaced by a tombstone is not renewed.
func (m *Memory) Renew(ctx context.Context, c Claim, ttl time.Duration) (bool, error) {
	if err := cmp.Or(c.validateWithTTL(ttl), ctx.Err()); err != nil {
		return false, fmt.Errorf("renew: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.evictExpired()
	e := m.findEntry(c.Key, now)
	if !e.heldBy(c) {
		return false, nil
	}
	m.extendExpiry(e, now+ttl)
	return true, nil
}

// Release deletes the claim if the caller holds it. It never deletes a tombstone.
func (m *Memory) Release(ctx context.Context, c Claim) error {
	if err := cmp.Or(c.validate(), ctx.Err()); err != nil {
		return fmt.Errorf("release: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := m.findEntry(c.Key, m.evictExpired()); e.heldBy(c) {
		heap.Remove(&m.ends, e.at)
		delete(m.entries, e.key)
	}
	return nil
}

// WriteTombstone replaces the claim with a tombstone that stores the outcome for ttl. Call it
// whenever the message may have been sent, even after losing the claim. If a newer
// attempt holds the claim, that attempt loses it and its next Renew fails.
//
// If a tombstone already exists, the outcome with the higher fence is kept, or the new
// outcome if the fences are equal. The later of the two expiry times applies. Repeating
// a call does not reset the tombstone's age.
func (m *Memory) WriteTombstone(ctx context.Context, c Claim, outcome string, ttl time.Duration) error {
	if err := cmp.Or(c.validateTombstone(outcome, ttl), ctx.Err()); err != nil {
		return fmt.Errorf("write tombstone: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.evictExpired()
	e := m.findEntry(c.Key, now)
	if e == nil {
		e = m.addEntry(c, now+ttl)
	}
	word := unique.Make(outcome)
	if !e.isTombstone() || c.Fence > e.fence || c.Fence == e.fence && word != e.outcome {
		e.fence, e.owner, e.outcome, e.writtenAt = c.Fence, unique.Make(c.Owner), word, now
	}
	m.extendExpiry(e, now+ttl)
	return nil
}

// Tombstone reads the tombstone of key without acquiring its claim. If there is none, it returns the zero Answer.
func (m *Memory) Tombstone(ctx context.Context, key string) (Answer, error) {
	if err := ctx.Err(); err != nil {
		return Answer{}, fmt.Errorf("read tombstone: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.evictExpired()
	e := m.findEntry(key, now)
	if e == nil || !e.isTombstone() {
		return Answer{}, nil
	}
	return e.toAnswer(StatusDone, now), nil
}

// evictExpired evicts up to dropsPerCall expired entries and returns the current time.
func (m *Memory) evictExpired() time.Duration {
	now := time.Since(m.start)
	for range dropsPerCall {
		if len(m.ends) == 0 || m.ends[0].ends > now {
			break
		}
		delete(m.entries, heap.Pop(&m.ends).(*entry).key)
	}
	if len(m.ends) == 0 && cap(m.ends) >= worthFreeing {
		// Maps and slices do not shrink, so replace them.
		m.entries, m.ends = make(map[digest]*entry), nil
	}
	return now
}

// findEntry returns the unexpired entry for key, or nil.
func (m *Memory) findEntry(key string, now time.Duration) *entry {
	e := m.entries[m.digestOf(key)]
	if e == nil || e.ends > now {
		return e
	}
	heap.Remove(&m.ends, e.at)
	delete(m.entries, e.key)
	return nil
}

func (m *Memory) addEntry(c Claim, ends time.Duration) *entry {
	e := &entry{key: m.digestOf(c.Key), fence: c.Fence, owner: unique.Make(c.Owner), ends: ends}
	m.entries[e.key] = e
	heap.Push(&m.ends, e)
	return e
}

func (m *Memory) extendExpiry(e *entry, ends time.Duration) {
	if ends > e.ends {
		e.ends = ends
		heap.Fix(&m.ends, e.at)
	}
}

func (m *Memory) digestOf(key string) digest {
	return digest{maphash.String(m.seeds[0], key), maphash.String(m.seeds[1], key)}
}

func (e *entry) toAnswer(status Status, now time.Duration) Answer {
	a := Answer{Status: status, By: e.owner.Value(), Fence: e.fence, Left: e.ends - now}
	if e.isTombstone() {
		a.Outcome, a.Age = e.outcome.Value(), now-e.writtenAt
	}
	return a
}

func (e *entry) isTombstone() bool { return e.outcome != unique.Handle[string]{} }

// heldBy reports whether e is a claim, not a tombstone, with c's fence and owner.
func (e *entry) heldBy(c Claim) bool {
	return e != nil && !e.isTombstone() && e.fence == c.Fence && e.owner.Value() == c.Owner
}

// statusFor returns the status of acquiring c when the current entry is e, which may be
// nil.
func (e *entry) statusFor(c Claim) Status {
	switch {
	case e == nil || e.heldBy(c):
		return StatusGranted
	case e.isTombstone():
		return StatusDone
	case e.fence > c.Fence:
		return StatusStale
	case e.fence < c.Fence:
		return StatusHeld
	default:
		return StatusConflict
	}
}

// byEnd is a min-heap ordered by expiry.
type byEnd []*entry

func (h byEnd) Len() int           { return len(h) }
func (h byEnd) Less(i, j int) bool { return h[i].ends < h[j].ends }
func (h byEnd) Swap(i, j int)      { h[i], h[j] = h[j], h[i]; h[i].at, h[j].at = i, j }

func (h *byEnd) Push(x any) {
	e := x.(*entry)
	e.at = len(*h)
	*h = append(*h, e)
}

func (h *byEnd) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return e
}
