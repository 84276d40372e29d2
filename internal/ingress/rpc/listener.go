package rpc

import (
	"context"
	"net"
	"sync"

	"google.golang.org/grpc/peer"

	"github.com/notifier/notifier/internal/ingress/peers"
)

type listener struct {
	net.Listener
	connections *peers.Peers
}

func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: c, peers: l.connections, peer: l.connections.Add(c)}, nil
}

// conn is a connection that counts its calls in progress. It can be evicted only while it has none.
type conn struct {
	net.Conn
	peers *peers.Peers
	peer  *peers.Peer

	mu   sync.Mutex
	busy int
}

func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.peer.MarkUsed()
	}
	return n, err
}

func (c *conn) Close() error {
	c.peers.Remove(c.Conn)
	return c.Conn.Close()
}

// RemoteAddr returns an address that points back to c, because grpc-go exposes nothing else about
// the connection to a call.
func (c *conn) RemoteAddr() net.Addr { return address{c.Conn.RemoteAddr(), c} }

type address struct {
	net.Addr
	conn *conn
}

// connOf returns a call's connection, or nil if it came from another listener.
func connOf(ctx context.Context) *conn {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return nil
	}
	a, _ := p.Addr.(address)
	return a.conn
}

// markBusy protects the connection from eviction until done is called.
func (c *conn) markBusy() (done func()) {
	if c == nil {
		return func() {}
	}
	c.addCalls(1)
	return func() { c.addCalls(-1) }
}

func (c *conn) addCalls(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.busy += n; c.busy > 0 {
		c.peer.SetStage(peers.Busy)
	} else {
		c.peer.SetStage(peers.Waiting)
	}
}
