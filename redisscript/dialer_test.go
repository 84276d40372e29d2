package redisscript

import (
	"context"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// testDialer lets a test redirect a runner's connections. It is meant for synctest bubbles, whose clock
// stands still during real I/O, so a call's duration is exactly the time it spent waiting.
type testDialer struct {
	mu    sync.Mutex
	to    dialFunc
	conns []net.Conn
	dials int
}

type dialFunc func(addr string) (net.Conn, error)

// dialDirect connects to the requested address, and dialInstead to a fixed one.
func dialDirect(addr string) (net.Conn, error) { return net.Dial("tcp", addr) }
func dialInstead(addr string) dialFunc {
	return func(string) (net.Conn, error) { return dialDirect(addr) }
}

// dialRefused simulates a host without a running server.
func dialRefused(string) (net.Conn, error) {
	return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
}

// dialSilent simulates a server that reads everything and never replies.
func dialSilent(string) (net.Conn, error) {
	near, far := net.Pipe()
	go func() {
		_, _ = io.Copy(io.Discard, far)
		_ = far.Close()
	}()
	return near, nil
}

// redirectTo closes all connections and sets the dial function for new ones.
func (w *testDialer) redirectTo(to dialFunc) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.conns {
		_ = c.Close()
	}
	w.conns, w.to, w.dials = nil, to, 0
}

func (w *testDialer) dial(_ context.Context, _, addr string) (net.Conn, error) {
	w.mu.Lock()
	w.dials++
	to := w.to
	w.mu.Unlock()
	c, err := to(addr)
	if err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.conns = append(w.conns, c)
	return c, nil
}

func (w *testDialer) dialCount() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.dials
}

// runWithTestDialer runs test in a synctest bubble, with a runner that connects through a testDialer.
func runWithTestDialer(t *testing.T, url string, test func(t *testing.T, r *Runner, w *testDialer)) {
	t.Helper()
	o, err := parseOptions(url)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		w := &testDialer{to: dialDirect}
		o.Dialer = w.dial
		client := newClient(o)
		test(t, NewRunner(client), w)
		_ = client.Close()
		<-time.After(time.Minute) // let the client's background goroutines exit
	})
}
