package redisjournal

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/redisscript"
)

const (
	// sizeWithoutMaxMemory is the default limit on a server whose memory is unknown.
	sizeWithoutMaxMemory = 32_000_000
	// memoryShare is the fraction of maxmemory that is the default limit otherwise.
	memoryShare = 4
	// memoryInterval is how often the server's memory is read.
	memoryInterval = 10 * time.Second
)

// sizeLimits fits a journal to its server's memory.
type sizeLimits struct {
	client redis.UniversalClient
	// configured is journal.max_size, or zero.
	configured int64

	mu sync.Mutex
	// used and capacity are the server's used_memory and maxmemory at readAt, or zero.
	used, capacity uint64
	readAt         time.Time
	// sizeAtRead is the journal's part of used, or zero.
	sizeAtRead int64
	// size is the journal's size at the last heartbeat. sizeKnown is false before the first.
	size      int64
	sizeKnown bool
	budget    journal.Budget
}

func (s *sizeLimits) maxSize() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.configured > 0:
		return s.configured
	case s.capacity > 0:
		return int64(min(s.capacity/memoryShare, journal.DefaultMaxSize))
	}
	return sizeWithoutMaxMemory
}

// current returns the size to which the journal is trimmed now. key selects the server in a cluster.
func (s *sizeLimits) current(ctx context.Context, key string) int64 {
	s.refresh(ctx, key)
	maxSize := s.maxSize()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.readAt.IsZero() && s.configured == 0 {
		return journal.DefaultMaxSize // one failed read must not trim a large journal to the small default
	}
	limit := s.budget.Limit(maxSize, s.size, s.sizeKnown && journal.IsCrowded(s.used, s.capacity))
	// A full Redis would hold back claim_first messages, so the journal returns what is used beyond 90%.
	if excess := int64(s.used) - int64(s.capacity/10*9); s.capacity > 0 && excess > 0 && s.sizeAtRead > 0 {
		return min(limit, max(s.sizeAtRead-excess, journal.MinSize(maxSize)))
	}
	return limit
}

func (s *sizeLimits) recordSize(size int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.size = size
	s.sizeKnown = true
}

// refresh reads the server's memory if that is due. A server that refuses INFO counts as having no maxmemory.
func (s *sizeLimits) refresh(ctx context.Context, key string) {
	s.mu.Lock()
	due := time.Since(s.readAt) >= memoryInterval
	s.mu.Unlock()
	if !due {
		return
	}
	server, _ := s.client.(*redis.Client)
	if cluster, ok := s.client.(*redis.ClusterClient); ok {
		server, _ = cluster.MasterForKey(ctx, key)
	}
	if server == nil {
		return
	}
	info := server.InfoMap(ctx, "memory")
	if err := info.Err(); err != nil && !redisscript.Refuses(err) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used, _ = strconv.ParseUint(info.Item("Memory", "used_memory"), 10, 64)
	s.capacity, _ = strconv.ParseUint(info.Item("Memory", "maxmemory"), 10, 64)
	s.readAt = time.Now()
	s.sizeAtRead = s.size
}
