package api

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/peers"
)

// announceBody sends a request's line and headers, but not its body.
func announceBody(t *testing.T, addr, line string, size int) net.Conn {
	t.Helper()
	c := dialAndWrite(t, addr, fmt.Sprintf("%s\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n", line, size))
	_ = c.SetDeadline(time.Now().Add(readTimeout - time.Second))
	return c
}

func wantCompleteResponse(t *testing.T, c net.Conn, status int) {
	t.Helper()
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(res.Body); err != nil || res.StatusCode != status {
		t.Fatalf("got %s, %v; want %d", res.Status, err, status)
	}
}

// The response does not wait for the body, and the client can still finish its upload.
func TestUnreadBody_IsDiscarded(t *testing.T) {
	t.Parallel()
	const size = 20 << 20
	for line, status := range map[string]int{
		"POST /v1/batches HTTP/1.0":                         413,
		"POST /v1/batches HTTP/1.1":                         413,
		"POST /v1/batches HTTP/1.1\r\nExpect: 100-continue": 413,
		"POST /v1/notifications HTTP/1.0":                   413,
		"POST /v1/typo HTTP/1.0":                            404,
		"GET /healthz HTTP/1.0":                             200,
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			_, addr := startServer(t, func(*peers.Peers) {})
			c := announceBody(t, addr, line, size)
			wantCompleteResponse(t, c, status)
			if _, err := c.Write(make([]byte, size)); err != nil {
				t.Error(err)
			}
		})
	}
}

// testPages serves every path that the API does not use.
type testPages struct{ http.HandlerFunc }

func (testPages) Serves(string) bool { return true }

// The handlers of metrics and static files omit Content-Length from some responses.
func TestUnreadBody_OfGETIsDiscarded(t *testing.T) {
	t.Parallel()
	const size = 20 << 20
	_, addr := startServer(t, func(*peers.Peers) {}, func(c *Config) {
		c.Receiver = &fakeReceiver{}
		c.Metrics = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, 1<<16)) })
		c.Pages = testPages{func(w http.ResponseWriter, r *http.Request) {
			http.ServeContent(w, r, "style.css", time.Time{}, strings.NewReader("p {}"))
		}}
	})
	for line, status := range map[string]int{
		"GET /metrics HTTP/1.1":                                       413,
		"GET /metrics HTTP/1.0":                                       413,
		"GET /v1/receipts/sms.main HTTP/1.1":                          200,
		"GET /v1/receipts/sms.main HTTP/1.1\r\nX-Twilio-Signature: a": 200,
		"GET /style.css HTTP/1.1\r\nIf-None-Match: *":                 413,
		"GET /style.css HTTP/1.1\r\nRange: bytes=99-":                 413,
	} {
		c := announceBody(t, addr, line, size)
		wantCompleteResponse(t, c, status)
		if _, err := c.Write(make([]byte, size)); err != nil {
			t.Errorf("%q: %v", line, err)
		}
	}
	// A body within the limit is ignored, and the connection then ends without a reset.
	for line, status := range map[string]int{
		"GET /metrics HTTP/1.0":                       200,
		"GET /style.css HTTP/1.0\r\nIf-None-Match: *": 304,
		"GET /style.css HTTP/1.0\r\nRange: bytes=99-": 416,
	} {
		c := announceBody(t, addr, line, maxBodyBytes)
		if _, err := c.Write(make([]byte, maxBodyBytes)); err != nil {
			t.Errorf("%q: %v", line, err)
		}
		wantCompleteResponse(t, c, status)
		if _, err := c.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("%q: got %v, want the end of the connection", line, err)
		}
	}
}

func TestUnreadBody_SizeIsLimited(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, func(*peers.Peers) {})
	c := announceBody(t, addr, "POST /v1/batches HTTP/1.1", 4*maxDiscardBytes)
	piece := make([]byte, 1<<20)
	for range 3 * maxDiscardBytes / len(piece) {
		if _, err := c.Write(piece); err != nil {
			return
		}
	}
	t.Error("the server read three times its limit")
}

func TestUnreadBody_StalledClientDoesNotDelayShutdown(t *testing.T) {
	t.Parallel()
	var tracked *peers.Peers
	_, addr := startServer(t, func(ps *peers.Peers) { tracked = ps })
	c := announceBody(t, addr, "POST /v1/batches HTTP/1.1", 20<<20)
	wantCompleteResponse(t, c, 413)
	tracked.CloseUnused()
	if _, err := c.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("got %v, want the end of the connection", err)
	}
}

// net/http waits for the rest of a small body before it sends the response. A shutdown must end that wait without losing the
// response, also if the shutdown began while the request was being handled.
func TestUnreadBody_ShutdownKeepsTheResponse(t *testing.T) {
	t.Parallel()
	for name, duringHandler := range map[string]bool{"during the handler": true, "after the handler": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				tracked := peers.New()
				server := NewServer("", newTestAPI(func(c *Config) {
					c.Pages = testPages{func(w http.ResponseWriter, _ *http.Request) {
						if duringHandler {
							tracked.CloseUnused()
						}
						writeResponse(w, http.StatusOK, "text/plain", []byte("ok"))
					}}
				}).Handler)
				server.ReadTimeout = 0 // only the shutdown can end the wait
				trackConnections(server, tracked)
				client := servePipe(t, server)
				fmt.Fprint(client, "POST /page HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000\r\n\r\n")
				synctest.Wait()
				if !duringHandler {
					tracked.CloseUnused()
				}
				_ = client.SetDeadline(time.Now().Add(readTimeout))
				wantCompleteResponse(t, client, http.StatusOK)
			})
		})
	}
}

// servePipe serves one in-memory connection, and returns the client's end.
func servePipe(t *testing.T, server *http.Server) net.Conn {
	client, accepted := net.Pipe()
	l := &pipeListener{conns: make(chan net.Conn), done: make(chan struct{})}
	go func() { _ = server.Serve(l) }()
	l.conns <- accepted
	t.Cleanup(func() {
		_ = server.Close()
		time.Sleep(time.Second) // net/http delays the close of a connection with unread data
	})
	return client
}

// A chunked upload is rejected only after part of it has been read.
func TestUnreadBody_ChunkedIsDiscarded(t *testing.T) {
	t.Parallel()
	const size = 20 << 20
	_, addr := startServer(t, func(*peers.Peers) {}, func(c *Config) { c.Metrics = http.NotFoundHandler() })
	for _, line := range []string{"POST /v1/batches", "GET /metrics"} {
		c := dialAndWrite(t, addr, line+" HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n")
		if _, err := fmt.Fprintf(c, "%x\r\n%s\r\n0\r\n\r\n", size, make([]byte, size)); err != nil {
			t.Fatal(err)
		}
		wantCompleteResponse(t, c, 413)
	}
}

// flushRecorder calls onFlush when the handler flushes its response.
type flushRecorder struct {
	*httptest.ResponseRecorder
	onFlush func()
}

func (r flushRecorder) Flush() { r.onFlush() }

// The flush can wait for a stalled client, so by then the request holds no slot, and its connection can be evicted.
func TestUnreadBody_FlushHoldsNothing(t *testing.T) {
	t.Parallel()
	h := newTestAPI().Handler.(*handler)
	h.slots = make(calls.Slots, 1)
	tracked := peers.New()
	tracked.Max = 1
	stalled, next := net.Pipe()
	defer stalled.Close()
	defer next.Close()
	peer := tracked.Add(stalled)

	flushed := false
	w := flushRecorder{httptest.NewRecorder(), func() {
		flushed = true
		if len(h.slots) > 0 {
			t.Error("the request still holds its slot")
		}
		tracked.Add(next)
		if !peer.WasEvicted() {
			t.Error("a new connection did not evict the stalled one")
		}
	}}
	ctx := context.WithValue(t.Context(), peerKey{}, peer)
	h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET", "http://localhost/v1/notifications/typo", strings.NewReader("unread")))
	if !flushed {
		t.Error("the response was not flushed")
	}
}

// A response without Content-Length ends only when the handler returns, so it must not wait for the body.
func TestUnreadBody_ResponseOfUnknownLengthIsNotDelayed(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, func(*peers.Peers) {}, func(c *Config) {
		c.Pages = testPages{func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, 1<<16)) }}
	})
	wantCompleteResponse(t, announceBody(t, addr, "POST /page HTTP/1.1", 20<<20), 200)
}

// net/http skips the wait for a large unread body only if it finds its own type in the request.
func TestUnreadBody_RequestKeepsItsBody(t *testing.T) {
	t.Parallel()
	r := httptest.NewRequest("POST", "http://localhost/v1/typo", strings.NewReader("unread"))
	original := r.Body
	newTestAPI().Handler.ServeHTTP(httptest.NewRecorder(), r)
	if r.Body != original {
		t.Errorf("the handler replaced the body with a %T", r.Body)
	}
}

// The rest of a chunked body is never taken for the next request, but a body that was read leaves the connection usable.
func TestUnreadBody_ChunkedEndsConnection(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, func(*peers.Peers) {})
	const (
		header = " HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n"
		next   = "GET /healthz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
	)
	for _, c := range []struct {
		name, line, body string
		responses        int
	}{
		{"read", "POST /v1/notifications", "2\r\n{}\r\n0\r\n\r\n", 2},
		{"unread", "POST /v1/typo", "2\r\n{}\r\n0\r\n\r\n", 1},
		{"malformed chunk", "POST /v1/notifications", "zz\r\n", 1},
		{"malformed trailer", "POST /v1/notifications", "2\r\n{}\r\n0\r\nno colon\r\n", 1},
	} {
		conn := dialAndWrite(t, addr, c.line+header+c.body+next)
		_ = conn.SetDeadline(time.Now().Add(readTimeout - time.Second))
		got, err := io.ReadAll(conn)
		if err != nil || strings.Count(string(got), "HTTP/1.1 ") != c.responses {
			t.Errorf("%s: got %q, %v; want %d responses", c.name, got, err, c.responses)
		}
	}
}

// If a handler reads the body by itself, the connection's next request is served or the connection ends. It is never discarded.
func TestUnreadBody_ExpectDoesNotSwallowNextRequest(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, func(*peers.Peers) {}, func(c *Config) {
		c.Pages = testPages{func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			writeResponse(w, http.StatusOK, "text/plain", []byte("ok"))
		}}
	})
	for _, line := range []string{"POST /page HTTP/1.1", "POST /page HTTP/1.0\r\nConnection: keep-alive"} {
		c := announceBody(t, addr, line+"\r\nExpect: 100-continue", 2)
		fmt.Fprint(c, "{}GET /healthz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
		if got, err := io.ReadAll(c); err != nil || !strings.Contains(string(got), " 200 OK") {
			t.Errorf("%q: got %q, %v; want a response, and the end of the connection", line, got, err)
		}
	}
}

func TestUnreadBody_ExpectKeepsConnectionOnceRead(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, func(*peers.Peers) {}, func(*Config) {})
	c := announceBody(t, addr, "POST /v1/notifications HTTP/1.1\r\nIdempotency-Key: k\r\nExpect: 100-continue", 2)
	fmt.Fprint(c, "{}GET /healthz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
	if got, err := io.ReadAll(c); err != nil || !strings.Contains(string(got), " 200 OK") {
		t.Errorf("got %q, %v; want a response to the second request", got, err)
	}
}
