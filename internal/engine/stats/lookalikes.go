package stats

import (
	"encoding/binary"
	"hash/maphash"
	"sync"
	"time"

	"github.com/notifier/notifier/internal/storage/ledger"
)

const (
	// lookalikeWindow is how long a request is remembered in order to detect the same content
	// under a different idempotency key.
	lookalikeWindow = time.Hour
	// lookalikeGeneration is the capacity of each of the two maps that remember recent requests,
	// which take about 14 MB together. Above 70 requests per second, requests may be forgotten in
	// less than an hour.
	lookalikeGeneration = 1 << 18
)

// lookalikes detects requests with the same content as a recent request but a different
// idempotency key. This usually means that a client generates a new key for each retry and
// so causes duplicates. It can also be intentional, so such requests are only counted.
//
// Detection is per node and in memory, to avoid a ledger query for every request.
type lookalikes struct {
	epoch    time.Time
	seed     maphash.Seed
	capacity int

	mu sync.Mutex
	// current and previous hold recent requests by content hash. When the current map is full or
	// an hour old, it becomes the previous map and a new one is started.
	current, previous map[uint64]firstSeen
	// rotated is when the current map was created, in seconds since lookalikes.epoch.
	rotated uint32
}

// firstSeen describes the first request that had a given content.
type firstSeen struct {
	key uint32 // hash of the idempotency key
	at  uint32 // seconds since lookalikes.epoch
}

func newLookalikes(capacity int) *lookalikes {
	return &lookalikes{epoch: time.Now(), seed: maphash.MakeSeed(), capacity: capacity, current: map[uint64]firstSeen{}}
}

// observeRequest reports whether the same content was requested with a different idempotency key
// during the last hour. It remembers content that it has not seen in that time.
func (l *lookalikes) observeRequest(in *ledger.Intent) bool {
	const window = uint32(lookalikeWindow / time.Second)
	content := maphash.String(l.seed, in.Tenant) ^ binary.LittleEndian.Uint64(in.Fingerprint[:]) // Fingerprint is already a hash
	key := uint32(maphash.String(l.seed, in.Key))

	l.mu.Lock()
	defer l.mu.Unlock()
	now := uint32(time.Since(l.epoch) / time.Second)
	first, ok := l.current[content]
	if !ok {
		first, ok = l.previous[content]
	}
	if ok && now-first.at < window {
		return first.key != key
	}
	if len(l.current) >= l.capacity || now-l.rotated >= window {
		l.current, l.previous, l.rotated = map[uint64]firstSeen{}, l.current, now
	}
	l.current[content] = firstSeen{key, now}
	return false
}
