package servertest

import (
	"bufio"
	"net"
	"sync"
	"time"
)

// proxyConn is one connection through a Proxy. A goroutine per direction forwards whole protocol
// messages, so that individual replies can be dropped.
type proxyConn struct {
	proxy  *Proxy
	client net.Conn
	cut    chan struct{} // closed when the connection closes

	mu     sync.Mutex
	server net.Conn
	closed bool

	// Replies arrive in request order, so they are identified by number.
	expected int         // replies expected for the requests forwarded so far
	received int         // replies received
	drops    []*dropRule // the drops that apply to this connection
	first    int         // the number of the first reply to drop
	last     int         // the number of the last reply to drop
	// rewrites holds the functions from ChangeReply, by reply number.
	rewrites map[int]func([]byte) []byte
}

// serve connects to the server and forwards messages until either side closes.
func (c *proxyConn) serve() {
	defer c.proxy.removeConn(c)
	defer c.close()
	if !c.waitToForward(0) {
		return
	}
	server, err := net.Dial("tcp", c.proxy.target)
	if err != nil || !c.attachServer(server) {
		return
	}
	fromClient, fromServer := bufio.NewReader(c.client), bufio.NewReader(server)
	wire, err := detectWire(fromClient)
	if err != nil {
		return
	}
	var replies sync.WaitGroup
	replies.Go(func() {
		defer c.close()
		c.forwardReplies(wire, fromServer)
	})
	c.forwardRequests(wire, fromClient)
	c.close()
	replies.Wait()
}

// attachServer stores the server connection. It returns false if c was closed while dialing.
func (c *proxyConn) attachServer(server net.Conn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		_ = server.Close()
		return false
	}
	c.server = server
	return true
}

func (c *proxyConn) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	c.closed = true
	close(c.cut)
	_ = c.client.Close()
	if c.server != nil {
		_ = c.server.Close()
	}
}

// waitToForward waits for the delay and for a blackhole to end. It returns false if the connection
// closes first.
func (c *proxyConn) waitToForward(delay time.Duration) bool {
	open, _ := c.proxy.currentFaults()
	if delay > 0 {
		timer := time.NewTimer(delay)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-c.cut:
			return false
		}
	}
	select {
	case <-open:
		return true
	case <-c.cut:
		return false
	}
}

func (c *proxyConn) forwardRequests(wire wire, from *bufio.Reader) {
	to := bufio.NewWriter(c.server)
	for {
		m, err := wire.readRequest(from)
		if err != nil || !c.waitToForward(0) {
			return
		}
		if m.localReply != nil {
			if _, err := c.client.Write(m.localReply); err != nil {
				return
			}
			continue
		}
		if !c.trackRequest(m) {
			return
		}
		if _, err := to.Write(m.raw); err != nil {
			return
		}
		if from.Buffered() == 0 {
			if err := to.Flush(); err != nil {
				return
			}
		}
	}
}

// trackRequest counts the replies that a request expects, and schedules any drop or rewrite. It
// returns false if the request itself is dropped.
func (c *proxyConn) trackRequest(m message) bool {
	var hit *dropRule
	var change func([]byte) []byte
	if m.view != nil {
		hit, change = c.proxy.matchDrop(m.view), c.proxy.matchRewrite(m.view)
	}
	if hit != nil && hit.request {
		c.close()
		close(hit.done)
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if hit != nil {
		c.last = c.expected + 1
		if c.drops == nil {
			c.first = c.last
		}
		c.drops = append(c.drops, hit)
	}
	c.expected += m.replies
	if change != nil {
		if c.rewrites == nil {
			c.rewrites = map[int]func([]byte) []byte{}
		}
		c.rewrites[c.expected] = change
	}
	return true
}

func (c *proxyConn) forwardReplies(wire wire, from *bufio.Reader) {
	to := bufio.NewWriter(c.client)
	for {
		m, err := wire.readReply(from)
		if err != nil {
			return
		}
		_, delay := c.proxy.currentFaults()
		if !c.waitToForward(delay) {
			return
		}
		swallow, lost := c.trackReply(m.replies)
		if lost != nil {
			_ = to.Flush() // deliver the earlier replies
			c.close()
			for _, l := range lost {
				close(l.done)
			}
			return
		}
		if swallow {
			continue
		}
		if _, err := to.Write(c.rewriteReply(m)); err != nil {
			return
		}
		if from.Buffered() == 0 {
			if err := to.Flush(); err != nil {
				return
			}
		}
	}
}

// rewriteReply returns a server message after applying any ChangeReply function.
func (c *proxyConn) rewriteReply(m message) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	change := c.rewrites[c.received]
	if change == nil || m.replies == 0 {
		return m.raw
	}
	delete(c.rewrites, c.received)
	return change(m.raw)
}

// trackReply counts the replies that a server message completes. swallow reports whether the
// message is part of a dropped reply. lost is set once the last such reply is complete, which means
// that the server has executed those requests.
func (c *proxyConn) trackReply(replies int) (swallow bool, lost []*dropRule) {
	c.mu.Lock()
	defer c.mu.Unlock()
	swallow = c.drops != nil && c.received >= c.first-1
	c.received += replies
	if c.received >= c.last {
		lost = c.drops
	}
	return swallow, lost
}
