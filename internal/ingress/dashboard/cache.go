package dashboard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"
)

// Many operators refresh the same pages during an outage, so they share each query.
const (
	// cacheTTL is the minimum time for which a result is reused.
	cacheTTL = 3 * time.Second
	// ttlFactor extends the TTL to a multiple of the query's duration, so that a slow query does
	// not run continuously.
	ttlFactor    = 4
	queryTimeout = 10 * time.Second
	// During a refresh, the previous result is served until it reaches a maximum age, so that pages rarely wait. That
	// age is staleFactor times the query's duration, clamped between minStale and maxStale, but always long enough to
	// cover the TTL and the refresh.
	minStale    = 10 * time.Second
	staleFactor = 200
	maxStale    = time.Minute
	// A passive reader reuses a successful result for passiveFactor times the query's duration, up to maxPassiveTTL.
	passiveFactor = 40
	maxPassiveTTL = 30 * time.Second
)

// readerKind determines how soon a reader repeats a query.
type readerKind int

const (
	// activeReader is a page that offers actions on the result. An old result would invite an operator to act twice.
	activeReader readerKind = iota
	// passiveReader is a page that only displays the result, and may stay open all day.
	passiveReader
)

// errStillRunning reports that a query has no result yet. The query continues, and a later call returns its result.
var errStillRunning = errors.New("the query is still running")

// cache holds the latest result of a query for each key. The zero value is ready to use.
type cache[T any] struct {
	// timeout limits each query. Zero means queryTimeout.
	timeout time.Duration
	// pacesFailures applies ttlFactor to failures too. It is for a query that can time out because of its own cost.
	pacesFailures bool

	mu      sync.Mutex
	entries map[string]*cacheEntry[T]
}

type cacheEntry[T any] struct {
	at    time.Time
	took  time.Duration
	value T
	err   error
	// pacesFailures is a copy of the cache's field.
	pacesFailures bool
	// refreshing is closed when the running query ends. It is nil if none is running.
	refreshing chan struct{}
}

func (e *cacheEntry[T]) ttl() time.Duration {
	if e.err != nil && !e.pacesFailures {
		return cacheTTL
	}
	return max(cacheTTL, ttlFactor*e.took)
}

func (e *cacheEntry[T]) needsRefresh(reader readerKind) bool {
	ttl := e.ttl()
	if reader == passiveReader && e.err == nil {
		ttl = max(ttl, min(passiveFactor*e.took, maxPassiveTTL))
	}
	return time.Since(e.at) >= ttl
}

func (e *cacheEntry[T]) usableWhileStale() bool {
	maxAge := min(max(minStale, staleFactor*e.took), maxStale)
	return e.err == nil && time.Since(e.at) < max(maxAge, e.ttl()+2*e.took)
}

// get returns the cached result or runs query. The query continues if ctx is cancelled,
// because other requests may be waiting for it.
func (c *cache[T]) get(ctx context.Context, key string, query func(context.Context) (T, error)) (T, error) {
	return c.getUntil(ctx, nil, activeReader, key, query)
}

// getUntil is like get, but returns errStillRunning if deadline fires first. If the previous query failed recently, it
// returns that error instead, so that a query that always fails slowly is still reported.
func (c *cache[T]) getUntil(ctx context.Context, deadline <-chan time.Time, reader readerKind, key string, query func(context.Context) (T, error)) (T, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[key]
	if e == nil {
		if c.entries == nil {
			c.entries = map[string]*cacheEntry[T]{}
		}
		e = &cacheEntry[T]{pacesFailures: c.pacesFailures}
		c.entries[key] = e
	}
	if e.refreshing == nil && e.needsRefresh(reader) {
		e.refreshing = make(chan struct{})
		go c.refresh(context.WithoutCancel(ctx), e, query)
	}
	if next := e.refreshing; next != nil && !e.usableWhileStale() {
		c.mu.Unlock()
		select {
		case <-next:
		case <-deadline:
		case <-ctx.Done():
		}
		c.mu.Lock()
		var zero T
		if err := ctx.Err(); err != nil {
			return zero, err
		}
		failedRecently := e.err != nil && time.Since(e.at) < maxStale+e.took
		if e.refreshing == next && !failedRecently {
			return zero, errStillRunning
		}
	}
	return e.value, e.err
}

func (c *cache[T]) refresh(ctx context.Context, e *cacheEntry[T], query func(context.Context) (T, error)) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.timeout, queryTimeout))
	defer cancel()
	began := time.Now()
	value, err := runRecovered(ctx, query)
	c.mu.Lock()
	defer c.mu.Unlock()
	e.value, e.err, e.at, e.took = value, err, time.Now(), time.Since(began)
	close(e.refreshing)
	e.refreshing = nil
}

// runRecovered runs query and converts a panic to an error. net/http recovers only from panics
// in the goroutine of the handler.
func runRecovered[T any](ctx context.Context, query func(context.Context) (T, error)) (value T, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	return query(ctx)
}

func (c *cache[T]) invalidate(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.entries, key)
}
