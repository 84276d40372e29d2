// Package streams is an HTTP/2 client for small requests, which can prove that a request was not
// processed.
//
// Each peer has one connection, with one reading and one writing goroutine. Requests that arrive
// during a write are combined into the next one. A request's Leave callback runs once it has a
// connection and a stream, immediately before its bytes are written.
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
	"sync"
	"time"
)

const (
	// connectTimeout covers the TLS handshake and the peer's settings.
	connectTimeout = 10 * time.Second
	// maxUnusedConns limits how many connections a request waits for if they close without
	// accepting any request. The next connection may reach a healthy server, but a peer that closes
	// all of them must not cause a reconnect loop.
	maxUnusedConns = 3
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

// Client keeps a connection to each peer.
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
		p.forgetConn(conn)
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

// peer holds the connection to one address.
type peer struct {
	addr string

	mu   sync.Mutex
	conn *conn
	// dialling is the connection attempt in progress, if any.
	dialling *dialCall
	// retired limits a connection that is being dialed to the requests already waiting for it.
	retired bool
}

// dialCall is a connection attempt, shared by all requests that wait for it.
type dialCall struct {
	done chan struct{}
	conn *conn
	err  error
}

// awaitConn returns the peer's connection, dialing one if necessary. If the dial fails, all waiting
// requests get its error.
func (p *peer) awaitConn(ctx context.Context, c *Client) (*conn, error) {
	p.mu.Lock()
	if p.conn != nil {
		defer p.mu.Unlock()
		return p.conn, nil
	}
	d := p.dialling
	if d == nil {
		d = &dialCall{done: make(chan struct{})}
		p.dialling = d
		// Dial in the background, because the request that started it may be cancelled.
		go p.dial(c, d)
	}
	p.mu.Unlock()
	select {
	case <-d.done:
		return d.conn, d.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (p *peer) dial(c *Client, d *dialCall) {
	d.conn, d.err = c.connect(p.addr)
	p.mu.Lock()
	if p.conn, p.dialling = d.conn, nil; p.retired && d.conn != nil {
		defer d.conn.retire()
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

func (p *peer) forgetConn(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conn == c {
		p.conn = nil
	}
}

func (p *peer) retire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.retired = true
	if p.conn != nil {
		p.conn.retire()
	}
}
