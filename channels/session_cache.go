package channels

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxSessions and maxSessionBytes limit the memory of an account's sessions. Third parties choose their size.
	maxSessions     = 2048
	maxSessionBytes = 32 << 10
	// firstSessionWait limits how long handshakes wait for the session of a host's first handshake.
	firstSessionWait = 500 * time.Millisecond
)

// sessionCache holds the TLS sessions of one account, so that later connections to a host skip the certificate exchange.
// crypto/tls sends no early data, so a request is still written only after a complete handshake.
//
// A burst opens several connections to a new host at once. The others wait for the first one's session. A host that
// issues none delays them only that once.
//
// Some servers abort a handshake that offers a session, instead of ignoring the session. After a failed handshake, a host
// therefore gets only full handshakes. Otherwise each retry would store a new session, and the next connection would fail.
type sessionCache struct {
	sessions tls.ClientSessionCache
	// none is stored for a host that has been contacted, but has no usable session. never is stored after a failed
	// handshake, and is not replaced.
	none, never *tls.ClientSessionState

	mu sync.Mutex
	// awaited has a channel for each host in its first handshake, which is closed when the wait ends.
	awaited map[string]chan struct{}
}

func newSessionCache() *sessionCache {
	return &sessionCache{
		sessions: tls.NewLRUClientSessionCache(maxSessions),
		none:     new(tls.ClientSessionState),
		never:    new(tls.ClientSessionState),
		awaited:  map[string]chan struct{}{},
	}
}

// watchHandshakes returns the context for a request, which reports a failed handshake to c.
func (c *sessionCache) watchHandshakes(ctx context.Context) context.Context {
	var address atomic.Value // a handshake runs in another goroutine
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(hostPort string) { address.Store(hostPort) }, // unlike the URL, it has the ASCII name that crypto/tls uses
		TLSHandshakeDone: func(_ tls.ConnectionState, err error) {
			if err == nil || errors.Is(err, context.Canceled) { // closing a pool cancels its spare handshakes
				return
			}
			hostPort, _ := address.Load().(string)
			if host, _, err := net.SplitHostPort(hostPort); err == nil {
				c.store(host, c.never)
			}
		},
	})
}

// Get implements tls.ClientSessionCache.
func (c *sessionCache) Get(host string) (*tls.ClientSessionState, bool) {
	if first := c.joinFirstHandshake(host); first != nil {
		<-first
	}
	session, ok := c.sessions.Get(host)
	if !ok || session == c.none || session == c.never {
		return nil, false
	}
	return session, true
}

// joinFirstHandshake returns the channel to wait on if another connection is making the first handshake with host.
// If host is new, the caller's handshake becomes the first.
func (c *sessionCache) joinFirstHandshake(host string) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if first, ok := c.awaited[host]; ok {
		return first
	}
	if _, known := c.sessions.Get(host); !known {
		c.sessions.Put(host, c.none)
		c.awaited[host] = make(chan struct{})
		time.AfterFunc(firstSessionWait, func() { c.endWait(host) })
	}
	return nil
}

// Put implements tls.ClientSessionCache. crypto/tls passes nil if a session has expired or its resumption has failed.
func (c *sessionCache) Put(host string, session *tls.ClientSessionState) {
	if session == nil || !fitsInCache(session) {
		session = c.none
	}
	c.store(host, session)
}

func (c *sessionCache) store(host string, session *tls.ClientSessionState) {
	defer c.endWait(host)
	c.mu.Lock()
	defer c.mu.Unlock()
	if stored, _ := c.sessions.Get(host); stored != c.never {
		c.sessions.Put(host, session)
	}
}

func (c *sessionCache) endWait(host string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if first, ok := c.awaited[host]; ok {
		close(first)
		delete(c.awaited, host)
	}
}

func fitsInCache(session *tls.ClientSessionState) bool {
	ticket, state, err := session.ResumptionState()
	if err != nil {
		return false
	}
	encoded, err := state.Bytes()
	return err == nil && len(ticket)+len(encoded) <= maxSessionBytes
}
