package client

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// lossyConn discards its writes once dead is set, like a connection that a NAT has forgotten.
type lossyConn struct {
	net.Conn
	dead *atomic.Bool
}

func (c lossyConn) Write(b []byte) (int, error) {
	if c.dead.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// http2Fixture is a client of an HTTP/2 server that holds requests for /slow until release is closed.
type http2Fixture struct {
	client           *Client
	arrived, release chan struct{}
	// firstConnDead kills the client's first connection.
	firstConnDead atomic.Bool
	dials         atomic.Int32
}

func newHTTP2Fixture(t *testing.T) *http2Fixture {
	f := &http2Fixture{arrived: make(chan struct{}, 10), release: make(chan struct{})}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			f.arrived <- struct{}{}
			select {
			case <-f.release:
			case <-t.Context().Done():
			}
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, "{}")
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)
	server.Client().Transport.(*http.Transport).DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if f.dials.Add(1) == 1 && err == nil {
			conn = lossyConn{conn, &f.firstConnDead}
		}
		return conn, err
	}
	var err error
	f.client, err = New(Config{URL: server.URL, HTTPClient: server.Client(), Retry: func(error, time.Duration) bool { return false }})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *http2Fixture) get(ctx context.Context, path string) error {
	_, err := f.client.Do(ctx, Request{Path: path})
	return err
}

// expiringContext ends with err when done is closed, so that a test need not wait for a deadline.
type expiringContext struct {
	context.Context
	done chan struct{}
	err  error
}

func (c *expiringContext) Done() <-chan struct{} { return c.done }

func (c *expiringContext) Err() error {
	select {
	case <-c.done:
		return c.err
	default:
		return nil
	}
}

// abandon sends a request that gets no response, and ends its context with err.
func (f *http2Fixture) abandon(t *testing.T, err error) {
	t.Helper()
	ctx := &expiringContext{done: make(chan struct{}), err: err}
	ctx.Context = httptrace.WithClientTrace(context.Background(), &httptrace.ClientTrace{WroteHeaders: func() { close(ctx.done) }})
	if f.get(ctx, "/slow") == nil {
		t.Fatal("the abandoned request succeeded")
	}
}

func TestDo_RetiresHTTP2ConnectionAfterTimeout(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		dead      bool
		abandoned []error
		wantDials int32
	}{
		"dead connection":   {dead: true, abandoned: []error{context.DeadlineExceeded, context.Canceled}, wantDials: 2},
		"slow response":     {abandoned: []error{context.DeadlineExceeded}, wantDials: 2},
		"cancelled request": {abandoned: []error{context.Canceled}, wantDials: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newHTTP2Fixture(t)
			bystander := make(chan error, 1)
			go func() { bystander <- f.get(t.Context(), "/slow") }()
			<-f.arrived

			f.firstConnDead.Store(tc.dead)
			for _, err := range tc.abandoned {
				f.abandon(t, err)
			}
			for range 5 {
				if err := f.get(t.Context(), "/"); err != nil {
					t.Fatal(err)
				}
			}
			if got := f.dials.Load(); got != tc.wantDials {
				t.Errorf("got %d connections, want %d", got, tc.wantDials)
			}
			close(f.release)
			if err := <-bystander; err != nil {
				t.Errorf("another request on the first connection failed: %v", err)
			}
		})
	}
}

// timeoutTransport fails like a transport with ResponseHeaderTimeout, whose timeout does not end the request's context.
type timeoutTransport struct{ closes []bool }

func (tr *timeoutTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	tr.closes = append(tr.closes, r.Close)
	return nil, os.ErrDeadlineExceeded
}

func TestDo_RetiresConnectionAfterTransportTimeout(t *testing.T) {
	t.Parallel()
	transport := new(timeoutTransport)
	c, err := New(Config{
		URL:        "http://notifier.invalid",
		HTTPClient: &http.Client{Transport: transport},
		Retry:      func(error, time.Duration) bool { return false },
	})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := c.Do(t.Context(), Request{Path: "/"}); err == nil {
			t.Fatal("the request succeeded")
		}
	}
	if want := []bool{false, true}; !slices.Equal(transport.closes, want) {
		t.Errorf("got Close = %v, want %v", transport.closes, want)
	}
}
