package servertest

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

// Proxy is a TCP proxy that injects network faults. It parses the Redis and Postgres protocols. For
// any other protocol, each read from the client counts as one request.
type Proxy struct {
	tb     testing.TB
	target string
	port   *port

	mu       sync.Mutex
	listener net.Listener
	conns    map[*proxyConn]struct{}
	drops    []*dropRule
	rewrites []rewriteRule
	delay    time.Duration
	open     chan struct{} // closed unless Blackhole is on
	closed   bool
	running  sync.WaitGroup
}

// dropRule is a pending DropReply or DropRequest.
type dropRule struct {
	match   func(request []byte) bool
	left    int  // matching requests until the drop
	request bool // drop the request instead of its reply
	done    chan struct{}
}

// rewriteRule is a function registered with ChangeReply.
type rewriteRule struct {
	match func(request []byte) bool
	reply func(reply []byte) []byte
}

// NewProxy starts a proxy in front of target, a host and port, for a test.
func NewProxy(tb testing.TB, target string) *Proxy {
	tb.Helper()
	p, err := StartProxy(target)
	if err != nil {
		tb.Fatal(err)
	}
	p.tb = tb
	tb.Cleanup(func() { _ = p.Stop() })
	return p
}

// StartProxy is like NewProxy, for use outside tests.
func StartProxy(target string) (*Proxy, error) {
	p := &Proxy{target: target, conns: map[*proxyConn]struct{}{}, open: make(chan struct{})}
	close(p.open)
	err := onFreePort(func(port *port) error {
		p.port = port
		return p.listen()
	})
	if err != nil {
		return nil, err
	}
	return p, nil
}

// listen opens the proxy's listener. The caller must hold p.mu once other goroutines can use the proxy.
func (p *Proxy) listen() error {
	listener, err := net.Listen("tcp4", p.port.addr())
	if err != nil {
		return fmt.Errorf("listen for %s: %w", p.target, errors.Join(errAddressInUse, err))
	}
	p.listener = listener
	p.running.Go(func() { p.acceptConns(listener) })
	return nil
}

func (p *Proxy) acceptConns(listener net.Listener) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		c := &proxyConn{proxy: p, client: client, cut: make(chan struct{})}
		if !p.addConn(c) {
			_ = client.Close()
			return
		}
		p.running.Go(c.serve)
	}
}

func (p *Proxy) addConn(c *proxyConn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.closed {
		p.conns[c] = struct{}{}
	}
	return !p.closed
}

func (p *Proxy) removeConn(c *proxyConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, c)
}

// Addr returns the proxy's host and port.
func (p *Proxy) Addr() string { return p.port.addr() }

// URL rewrites a URL of the target server to connect through the proxy.
func (p *Proxy) URL(server string) string { return strings.Replace(server, p.target, p.Addr(), 1) }

// DropReply drops the reply to the nth matching request from now, counted from 1 across all
// connections. The proxy forwards the request, waits for the reply, discards it and closes the
// connection. Later requests in the same pipeline may also have been executed, and lose their
// replies too. The returned channel is closed after the drop.
//
// match is never called concurrently. For Redis, it receives the encoded command. For Postgres, it
// receives a simple query message, or a prepared statement's text followed by its Bind message.
// Preparing a statement is not a request. pgx commits with the simple query "commit". Match it with its
// terminating NUL, because a BEGIN can contain "read committed".
func (p *Proxy) DropReply(match func(request []byte) bool, nth int) <-chan struct{} {
	return p.addDropRule(&dropRule{match: match, left: nth, done: make(chan struct{})})
}

// DropRequest is like DropReply, but closes the connection instead of forwarding the request.
func (p *Proxy) DropRequest(match func(request []byte) bool, nth int) <-chan struct{} {
	return p.addDropRule(&dropRule{match: match, left: nth, request: true, done: make(chan struct{})})
}

func (p *Proxy) addDropRule(l *dropRule) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.drops = append(p.drops, l)
	return l.done
}

// ChangeReply passes the encoded reply to every matching request through a function. Use it to
// imitate servers that are not installed, such as managed services.
func (p *Proxy) ChangeReply(match func(request []byte) bool, reply func(reply []byte) []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rewrites = append(p.rewrites, rewriteRule{match, reply})
}

// matchRewrite returns the ChangeReply function for a request, or nil.
func (p *Proxy) matchRewrite(request []byte) func([]byte) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.rewrites {
		if c.match(request) {
			return c.reply
		}
	}
	return nil
}

// Contains returns a matcher for requests that contain text, ignoring case.
func Contains(text string) func(request []byte) bool {
	lower := []byte(strings.ToLower(text))
	return func(request []byte) bool { return bytes.Contains(bytes.ToLower(request), lower) }
}

// matchDrop counts a request against the drop rules, and returns the rule that it triggers, or nil.
func (p *Proxy) matchDrop(request []byte) *dropRule {
	p.mu.Lock()
	defer p.mu.Unlock()
	var hit *dropRule
	for i := 0; i < len(p.drops); i++ {
		l := p.drops[i]
		if !l.match(request) {
			continue
		}
		l.left--
		if l.left <= 0 && hit == nil {
			hit = l
			p.drops = append(p.drops[:i], p.drops[i+1:]...)
			i--
		}
	}
	return hit
}

// Delay delays each message from the server by d. Zero turns the delay off.
func (p *Proxy) Delay(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.delay = d
}

// Cut closes all current connections.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		c.close()
	}
}

// Blackhole stops or resumes forwarding on all connections. New connections are still accepted, and
// data sent in the meantime arrives when forwarding resumes.
func (p *Proxy) Blackhole(on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-p.open:
		if on {
			p.open = make(chan struct{})
		}
	default:
		if !on {
			close(p.open)
		}
	}
}

// Refuse closes or reopens the listener, so that new connections are refused. Existing connections
// continue until Cut.
func (p *Proxy) Refuse(on bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if on == (p.listener == nil) || p.closed {
		return nil
	}
	if on {
		err := p.listener.Close()
		p.listener = nil
		return reportError(p.tb, err)
	}
	return reportError(p.tb, p.listen())
}

// Stop closes the listener and all connections.
func (p *Proxy) Stop() error {
	p.mu.Lock()
	stopped := p.closed
	p.closed = true
	if p.listener != nil {
		_ = p.listener.Close()
		p.listener = nil
	}
	p.mu.Unlock()
	if stopped {
		return nil
	}
	p.Cut()
	p.running.Wait()
	p.port.release()
	return nil
}

// currentFaults returns the blackhole and delay settings.
func (p *Proxy) currentFaults() (open <-chan struct{}, delay time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.open, p.delay
}
