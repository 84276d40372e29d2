package channels

import (
	"net/http"
	"sync"
	"time"
)

// poolLifetime is how long a connection pool gets new requests.
const poolLifetime = 5 * time.Minute

// renewingTransport replaces its connection pool periodically. A host name is resolved only for a new connection, so
// steady traffic would otherwise keep reaching a receiver's old server after a DNS change.
type renewingTransport struct {
	now func() time.Time

	mu   sync.Mutex
	pool *connectionPool
}

type connectionPool struct {
	transport *http.Transport
	createdAt time.Time
	// requests counts the requests that are waiting for a response.
	requests sync.WaitGroup
}

func newRenewingTransport(first *http.Transport) *renewingTransport {
	return &renewingTransport{now: time.Now, pool: &connectionPool{transport: first, createdAt: time.Now()}}
}

// RoundTrip sends req through the current pool.
func (t *renewingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	pool := t.acquirePool()
	defer pool.requests.Done()
	return pool.transport.RoundTrip(req)
}

// acquirePool replaces the pool if it is too old, and adds a request to the pool that it returns.
func (t *renewingTransport) acquirePool() *connectionPool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now := t.now(); now.Sub(t.pool.createdAt) >= poolLifetime {
		old := t.pool
		t.pool = &connectionPool{transport: old.transport.Clone(), createdAt: now}
		go old.closeAfterRequests()
	}
	t.pool.requests.Add(1)
	return t.pool
}

// CloseIdleConnections closes the idle connections of the current pool. Earlier pools close their own.
func (t *renewingTransport) CloseIdleConnections() {
	t.mu.Lock()
	pool := t.pool
	t.mu.Unlock()
	pool.transport.CloseIdleConnections()
}

// closeAfterRequests closes the connections of a pool that gets no more requests. It waits first, because net/http marks
// a connection idle before it returns an empty response, and closing it then would make a delivered message unknown.
// A connection whose response body is still being read is closed after that body.
func (p *connectionPool) closeAfterRequests() {
	p.requests.Wait()
	p.transport.CloseIdleConnections()
}
