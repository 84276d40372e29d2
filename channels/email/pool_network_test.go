package email

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// listenSMTP passes each connection to serve, and then closes it. It returns the address.
func listenSMTP(t *testing.T, serve func(net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
			go func() {
				defer nc.Close()
				serve(nc)
			}()
		}
	}()
	return l.Addr().String()
}

func newSMTPTransport(t *testing.T, addr string) *smtpTransport {
	t.Helper()
	s, err := New(Config{SMTP: "smtp://" + addr, TLS: tlsNone, From: "a@shop.example"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s.transport.(*smtpTransport)
}

// The pool tells a refused connection from a failed handshake by the bytes received.
func TestOpenSession_ReportsReceivedBytes(t *testing.T) {
	t.Parallel()
	sim, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer sim.Close()
	for name, tc := range map[string]struct {
		addr string
		want bool
	}{
		"untrusted certificate": {sim.SMTPAddr(), true},
		"closed at once":        {listenSMTP(t, func(net.Conn) {}), false},
	} {
		received := false
		srv := server{addr: tc.addr, tls: tlsStart, hello: "shop.example"}
		_, _, err := openSession(t.Context(), srv, &tls.Config{ServerName: "127.0.0.1"}, func() { received = true })
		if err == nil || received != tc.want {
			t.Errorf("%s: got %v and received=%t, want an error and received=%t", name, err, received, tc.want)
		}
	}
}

// The server has timed out three idle connections, none of which has carried an email.
func TestBeginTransaction_UnusedSessionsAreStale(t *testing.T) {
	t.Parallel()
	const stale = 3
	var connections, tried atomic.Int32
	transport := newSMTPTransport(t, listenSMTP(t, func(nc net.Conn) {
		isStale := connections.Add(1) <= stale
		_, _ = io.WriteString(nc, "220 mail.example\r\n")
		for in := bufio.NewScanner(nc); in.Scan(); {
			reply := "250 Ok"
			switch {
			case isStale && strings.HasPrefix(in.Text(), "MAIL"):
				tried.Add(1)
				reply = "421 4.4.2 Timeout exceeded"
			case in.Text() == "DATA":
				reply = "354 Go on"
			}
			_, _ = io.WriteString(nc, reply+crlf)
		}
	}))
	for range stale {
		r := transport.pool.acquireSession(t.Context(), sessionRequest{needsNew: true})
		if r.err != nil {
			t.Fatal(r.err)
		}
		transport.pool.releaseSession(r.session)
	}
	c, _, err := transport.beginTransaction(t.Context(), &message{from: "a@shop.example", to: "ann@example.com"})
	if err != nil {
		t.Fatal(err)
	}
	transport.pool.discardSession(c)
	if got := tried.Load(); got != 1 {
		t.Errorf("the email tried %d stale connections, want 1", got)
	}
	wantNoBusySession(t, transport)
}

func TestSend_FailedEmailFreesItsSession(t *testing.T) {
	t.Parallel()
	transport := newSMTPTransport(t, listenSMTP(t, func(nc net.Conn) {
		_, _ = io.WriteString(nc, "220 mail.example\r\n")
		for in := bufio.NewScanner(nc); in.Scan() && in.Text() != "DATA"; {
			_, _ = io.WriteString(nc, "250 Ok"+crlf)
		}
		_, _ = io.WriteString(nc, "354 Go on"+crlf)
	}))
	d := &notifier.Delivery{Address: notifier.Address{Value: "ann@example.com"}, Content: notifier.Content(`{"subject": "Hi", "text": "Hello"}`)}
	if got := transport.sender.Send(t.Context(), &channels.Call{Delivery: d, Guard: new(channels.Guard)}); got.Outcome == notifier.OutcomeSent {
		t.Errorf("got %+v, want a failure", got)
	}
	wantNoBusySession(t, transport)
}

// A session that stayed busy would make the pool expect a response from it, and report an outage late.
func wantNoBusySession(t *testing.T, transport *smtpTransport) {
	t.Helper()
	var busy int
	transport.pool.update(func() { busy = transport.pool.busy })
	if busy != 0 {
		t.Errorf("%d sessions are still busy", busy)
	}
}

// A server that expects TLS from the start sends no greeting.
func TestBeginTransaction_TimeoutAdvisesImplicitTLS(t *testing.T) {
	t.Parallel()
	transport := newSMTPTransport(t, listenSMTP(t, func(nc net.Conn) { _, _ = io.Copy(io.Discard, nc) }))
	// On a busy machine, an attempt can time out before it has connected.
	testkit.Eventually(t, "the error advises implicit TLS", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		_, _, err := transport.beginTransaction(ctx, &message{})
		return strings.Contains(err.Error(), "set tls: implicit")
	})
}
