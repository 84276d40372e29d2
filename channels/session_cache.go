package channels

import (
	"crypto/tls"
	"sync"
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
type sessionCache struct {
	sessions tls.ClientSessionCache
	// none is stored for a host that has been contacted, but has no usable session.
	none *tls.ClientSessionState

	mu sync.Mutex
	// awaited has a channel for each host in its first handshake, which is closed when the wait ends.
	awaited map[string]chan struct{}
}

func newSessionCache() *sessionCache {
	return &sessionCache{sessions: tls.NewLRUClientSessionCache(maxSessions), none: new(tls.ClientSessionState), awaited: map[string]chan struct{}{}}
}

// Get implements tls.ClientSessionCache.
func (c *sessionCache) Get(host string) (*tls.ClientSessionState, bool) {
	if first := c.joinFirstHandshake(host); first != nil {
		<-first
	}
	session, ok := c.sessions.Get(host)
	if !ok || session == c.none {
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
	c.sessions.Put(host, session)
	c.endWait(host)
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
