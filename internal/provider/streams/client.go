// Package streams is an HTTP/2 client for small requests, which can prove that a request was not processed.
//
// The client opens another connection to a server (a peer) when all streams are in use. Each connection has one
// reading and one writing goroutine, and requests that arrive during a write are combined into the next one. A
// request's Leave callback runs once it has a stream, immediately before its bytes are written.
//
// The client never retries a request. See [Client.Do] for the meaning of errors.
package streams

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// connectTimeout covers the TLS handshake and the peer's settings.
	connectTimeout = 10 * time.Second
	// maxUnusedConns is how many connections may close without accepting any request before a waiting request
	// fails. The next connection may reach a healthy server, but retrying forever would cause a reconnect loop.
	maxUnusedConns = 3
	// maxConns limits the connections to one peer. After a failed dial, no extra connection is added for redialDelay.
	maxConns    = 32
	redialDelay = 10 * time.Second
)

// Request is a request whose body is in memory.
type Request struct {
	// Method defaults to POST.
	Method string
	// Authority and Path are the pseudo-headers.
	Authority, Path string
	// Fields are the regular headers, with lowercase names.
	Fields []Field
	Body   []byte
	// Leave authorizes the request. It is called once, just before the first byte is written, and
	// an error blocks the request. It runs on the writing goroutine and must not block.
	Leave func() error
}

// Field is one header.
type Field struct{ Name, Value string }

// Answer is an HTTP response.
type Answer struct {
	Status int
	Header http.Header
	// Body is limited to MaxBody bytes.
	Body []byte
	// Err is set if the body is incomplete.
	Err error

	conn *conn
}

// LeaveConnection retires the connection that carried the response. It takes no new requests and
// closes when those in flight finish. The method does nothing for a response that did not use
// HTTP/2.
func (a *Answer) LeaveConnection() {
	if a.conn != nil {
		a.conn.retire()
	}
}

// MaxBody and BodyTimeout limit the size of a response body and the time to read it. The status
// determines the outcome, so a slow body must not occupy a concurrency slot.
const (
	MaxBody     = 64 << 10
	BodyTimeout = 5 * time.Second
)

// UnprocessedError proves that the peer did not process a request: a GOAWAY
// excluded its stream (RFC 9113 section 6.8), or it was never written in full.
type UnprocessedError struct {
	Cause string
	// Draining reports that the peer is closing the connection gracefully after
	// accepting at least one request on it.
	Draining bool
}

func (e *UnprocessedError) Error() string { return "the peer did not process the request: " + e.Cause }

// ErrRefused reports a REFUSED_STREAM reset after the whole request was written.
// From an origin server it proves that the request was not processed (RFC 9113
// section 8.7). HAProxy also sends it after forwarding a request and losing the
// backend, so the caller must decide whether to trust the peer.
var ErrRefused = errors.New("the peer sent REFUSED_STREAM after the whole request was written")

// errRetired means that the connection takes no more requests, and this one was not started.
var errRetired = errors.New("the connection is closed")

// Client keeps connections to each peer.
type Client struct {
	dial func(ctx context.Context, network, addr string) (net.Conn, error)
	tls  *tls.Config

	mu    sync.Mutex
	peers map[string]*peer
}

// NewClient returns a client that opens connections with dial.
func NewClient(dial func(ctx context.Context, network, addr string) (net.Conn, error), t *tls.Config) *Client {
	t = t.Clone()
	t.NextProtos = []string{protocol}
	return &Client{dial: dial, tls: t, peers: map[string]*peer{}}
}

// protocol is the ALPN name of HTTP/2.
const protocol = "h2"

// Do sends r to addr. It returns when the response arrives or soon after ctx ends.
//
// An error from Leave is returned unchanged. After any other error the request may have been
// processed, unless the error is an UnprocessedError or Leave was never called.
func (c *Client) Do(ctx context.Context, addr string, r *Request) (*Answer, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	p := c.peerFor(addr)
	for useless := 0; useless < maxUnusedConns; {
		conn, err := p.awaitConn(ctx, c)
		if err != nil {
			return nil, err
		}
		answer, err := conn.roundTrip(ctx, r)
		if !errors.Is(err, errRetired) {
			return answer, err
		}
		if !conn.startedAny() {
			useless++
		}
	}
	return nil, fmt.Errorf("open HTTP/2 connection to %s: the peer keeps closing connections before accepting a request", p.addr)
}

// Renew retires all connections. Requests in flight finish, and later ones reconnect.
func (c *Client) Renew() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		p.retire()
	}
	clear(c.peers)
}

func (c *Client) peerFor(addr string) *peer {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peers[addr]
	if p == nil {
		p = &peer{addr: addr}
		c.peers[addr] = p
	}
	return p
}

// peer holds the connections to one address.
type peer struct {
	addr string

	mu    sync.Mutex
	conns []*conn
	// failedAt is when a connection attempt last failed.
	failedAt time.Time
	// dialling is the connection attempt in progress, if any.
	dialling *dialCall
	// retired is set by Renew. A dial in progress then serves only the waiting requests.
	retired bool
}

// dialCall is a connection attempt, shared by all requests that wait for it.
type dialCall struct {
	done chan struct{}
	conn *conn
	err  error
}

// awaitConn returns a connection for a request. If there is none, it waits for a new one, and all
// waiting requests get the error of a failed dial. If all are busy, it returns the one with the
// shortest queue, and adds a connection for later requests.
func (p *peer) awaitConn(ctx context.Context, c *Client) (*conn, error) {
	p.mu.Lock()
	best, room := p.pickConn()
	mayAdd := room <= 0 && len(p.conns) < maxConns && time.Since(p.failedAt) > redialDelay
	if p.dialling == nil && (best == nil || mayAdd) {
		p.dialling = &dialCall{done: make(chan struct{})}
		// Dial in the background, because the request that started it may be cancelled.
		go p.dial(c, p.dialling)
	}
	d := p.dialling
	p.mu.Unlock()
	if best != nil {
		return best, nil
	}
	select {
	case <-d.done:
		return d.conn, d.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// pickConn returns the oldest connection with a free stream, or else the least busy one. Preferring the oldest
// lets surplus connections become idle and close. It drops retired connections. The caller holds mu.
func (p *peer) pickConn() (best *conn, room int) {
	p.conns = slices.DeleteFunc(p.conns, func(c *conn) bool {
		if room > 0 {
			return false
		}
		free, usable := c.freeStreams()
		if usable && (best == nil || free > room) {
			best, room = c, free
		}
		return !usable
	})
	return best, room
}

func (p *peer) dial(c *Client, d *dialCall) {
	d.conn, d.err = c.connect(p.addr)
	p.mu.Lock()
	switch p.dialling = nil; {
	case d.err != nil:
		p.failedAt = time.Now()
	case p.retired:
		defer d.conn.retire()
	default:
		p.conns = append(p.conns, d.conn)
	}
	p.mu.Unlock()
	close(d.done)
}

// connect opens a connection and waits for the peer's settings, which include its stream limit.
func (c *Client) connect(addr string) (*conn, error) {
	raw, err := c.dial(context.Background(), "tcp", addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), connectTimeout)
	defer cancel()
	t := c.tls.Clone()
	t.ServerName, _, _ = net.SplitHostPort(addr)
	secure := tls.Client(raw, t)
	if err := secure.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, fmt.Errorf("handshake with %s: %w", addr, err)
	}
	if got := secure.ConnectionState().NegotiatedProtocol; got != protocol {
		raw.Close()
		return nil, fmt.Errorf("handshake with %s: the peer does not support HTTP/2 (ALPN %q)", addr, got)
	}
	conn, err := openConn(ctx, secure)
	if err != nil {
		return nil, fmt.Errorf("open HTTP/2 connection to %s: %w", addr, err)
	}
	return conn, nil
}

func (p *peer) retire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.retired = true
	for _, c := range p.conns {
		c.retire()
	}
}
