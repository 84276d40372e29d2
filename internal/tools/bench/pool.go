package bench

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"sync"
	"time"
)

// maxIdle is how long an idle connection may be reused. It is below the idle timeout of almost
// every server.
const maxIdle = 3 * time.Second

var errStopped = errors.New("load generator stopped")

type connPool struct {
	mu      sync.Mutex
	servers map[string]*server // by base URL
	open    map[*conn]struct{}
	ended   bool
}

// server is a destination with its idle connections.
type server struct {
	address, host, path string
	encrypted           bool
	idle                []*conn // most recently used last
}

// conn is a connection that carries one request at a time.
type conn struct {
	net.Conn
	to *server
	in *bufio.Reader
	// body and out are reusable buffers for the request body and the whole request.
	body, out []byte
	// used is the time of the last response, and expires is the I/O deadline.
	used, expires time.Time
}

func newConnPool() *connPool {
	return &connPool{servers: map[string]*server{}, open: map[*conn]struct{}{}}
}

// acquire returns the most recently used connection to a base URL, or dials a new one.
func (cs *connPool) acquire(ctx context.Context, base string) (*conn, error) {
	s, kept, err := cs.takeIdle(base)
	if kept != nil || err != nil {
		return kept, err
	}
	nc, err := s.dial(ctx)
	if err != nil {
		return nil, err
	}
	c := &conn{Conn: nc, to: s, in: bufio.NewReader(nc)}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.ended {
		return nil, errors.Join(errStopped, nc.Close())
	}
	cs.open[c] = struct{}{}
	return c, nil
}

// takeIdle returns the server for a base URL and an idle connection to it, if there is one.
func (cs *connPool) takeIdle(base string) (*server, *conn, error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.ended {
		return nil, nil, errStopped
	}
	s := cs.servers[base]
	if s == nil {
		u, err := url.Parse(base)
		if err != nil {
			return nil, nil, fmt.Errorf("read the server's URL: %w", err)
		}
		s = &server{host: u.Host, path: u.EscapedPath(), encrypted: u.Scheme == "https"}
		s.address = u.Host
		if u.Port() == "" {
			s.address = net.JoinHostPort(u.Hostname(), u.Scheme) // the scheme doubles as the service name
		}
		cs.servers[base] = s
	}
	n := len(s.idle)
	if n == 0 {
		return s, nil, nil
	}
	c := s.idle[n-1]
	if time.Since(c.used) < maxIdle {
		s.idle = s.idle[:n-1]
		return s, c, nil
	}
	for _, old := range s.idle { // the others are even older
		delete(cs.open, old)
		_ = old.Close()
	}
	s.idle = nil
	return s, nil, nil
}

func (s *server) dial(ctx context.Context) (net.Conn, error) {
	d := &net.Dialer{Timeout: timeout}
	if s.encrypted {
		return (&tls.Dialer{NetDialer: d, Config: &tls.Config{MinVersion: tls.VersionTLS12}}).DialContext(ctx, "tcp", s.address)
	}
	return d.DialContext(ctx, "tcp", s.address)
}

// release returns a connection to the pool after its response was read completely.
func (cs *connPool) release(c *conn, now time.Time) {
	c.used = now
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c.to.idle = append(c.to.idle, c)
}

func (cs *connPool) discard(c *conn) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	delete(cs.open, c)
	_ = c.Close()
}

// closeAll closes idle and active connections and prevents new ones.
func (cs *connPool) closeAll() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.ended = true
	for c := range cs.open {
		_ = c.Close()
	}
}
