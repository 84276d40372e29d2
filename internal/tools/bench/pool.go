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

// maxIdle is how long a connection may have been unused to be used again. Servers end
// those that are idle for too long, and few find this too long.
const maxIdle = 3 * time.Second

var errEnded = errors.New("load generator stopped")

// conns are the connections of the loader, kept from one request to the next.
type conns struct {
	mu      sync.Mutex
	servers map[string]*server // by base URL
	open    map[*conn]struct{}
	ended   bool
}

// server is one that requests go to.
type server struct {
	address, host, path string
	encrypted           bool
	idle                []*conn // the last used at the end
}

// conn is a connection that carries one request at a time.
type conn struct {
	net.Conn
	to *server
	in *bufio.Reader
	// body and out are where requests are made, each over the one before.
	body, out []byte
	// used is when the last answer came, expires the deadline.
	used, expires time.Time
}

func newConns() *conns { return &conns{servers: map[string]*server{}, open: map[*conn]struct{}{}} }

// take returns a connection to the server at a base URL: the one that was used last, or
// else a new one.
func (cs *conns) take(ctx context.Context, base string) (*conn, error) {
	s, kept, err := cs.kept(base)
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
		return nil, errors.Join(errEnded, nc.Close())
	}
	cs.open[c] = struct{}{}
	return c, nil
}

// kept returns a server and, if there is one, a connection to it that is idle.
func (cs *conns) kept(base string) (*server, *conn, error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.ended {
		return nil, nil, errEnded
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
			s.address = net.JoinHostPort(u.Hostname(), u.Scheme) // a port has the name of its service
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
	for _, old := range s.idle { // none was used later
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

// keep takes back a connection whose answer, which came now, was read whole.
func (cs *conns) keep(c *conn, now time.Time) {
	c.used = now
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c.to.idle = append(c.to.idle, c)
}

// drop closes a connection that was taken.
func (cs *conns) drop(c *conn) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	delete(cs.open, c)
	_ = c.Close() // what mattered about it is known
}

// end closes all connections, those that wait for an answer too, and opens no more.
func (cs *conns) end() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.ended = true
	for c := range cs.open {
		_ = c.Close()
	}
}
