package servertest

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// NATS is a private nats-server with JetStream enabled.
type NATS struct {
	tb   testing.TB
	port *port
	proc *process
}

// NewNATS starts a server for a test. The arguments are additional nats-server flags.
func NewNATS(tb testing.TB, args ...string) *NATS {
	tb.Helper()
	binary := Program(tb, "nats-server")
	dir, err := newServerDir("nats")
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = os.RemoveAll(dir) })
	n := &NATS{tb: tb}
	err = onFreePort(func(p *port) error {
		n.port = p
		n.proc = &process{
			name: "nats", binary: binary, dir: dir, ready: n.checkReady,
			args: append([]string{"--addr", "127.0.0.1", "--port", strconv.Itoa(p.number), "--jetstream", "--store_dir", dir}, args...),
		}
		return n.proc.start()
	})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		_ = n.proc.stop(syscall.SIGKILL)
		n.port.release()
	})
	return n
}

// checkReady looks for the ready message in the server's log, which works with any TLS and authentication settings.
func (n *NATS) checkReady(context.Context, int) error {
	if !strings.Contains(n.proc.outputTail(), "Server is ready") {
		return errors.New("the server is not ready")
	}
	return nil
}

// Addr returns the server's host and port.
func (n *NATS) Addr() string { return n.port.addr() }

// Restart stops the server and starts it again with the same port and data.
func (n *NATS) Restart() error {
	return reportError(n.tb, errors.Join(n.proc.stop(syscall.SIGINT), n.proc.start()))
}
