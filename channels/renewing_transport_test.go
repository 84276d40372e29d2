package channels

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
)

// countingServer is an HTTPS server that counts its requests and connections.
type countingServer struct {
	*httptest.Server
	requests, opened, closed atomic.Int32
}

func startCountingServer(t *testing.T, handle http.HandlerFunc) *countingServer {
	s := &countingServer{}
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.requests.Add(1)
		handle(w, r)
	}))
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			s.opened.Add(1)
		}
		if state == http.StateClosed {
			s.closed.Add(1)
		}
	}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

func (s *countingServer) awaitNoConnections(t *testing.T) {
	t.Helper()
	testkit.Eventually(t, "every connection is closed", func() bool { return s.closed.Load() == s.opened.Load() })
}

func respondEmpty(http.ResponseWriter, *http.Request) {}

// renewalClient is a client from NewURLClient whose clock and DNS record the test controls.
type renewalClient struct {
	*http.Client
	elapsed    atomic.Int64
	resolvesTo atomic.Pointer[countingServer]
}

func newRenewalClient(t *testing.T, server *countingServer) *renewalClient {
	t.Helper()
	client, err := NewURLClient(AccountConfig{AllowPrivate: true})
	if err != nil {
		t.Fatal(err)
	}
	c := &renewalClient{Client: client}
	c.resolvesTo.Store(server)

	renewing := client.Transport.(SingleShot).Base.(renegotiatingTransport)
	start := renewing.pool.createdAt
	renewing.now = func() time.Time { return start.Add(time.Duration(c.elapsed.Load())) }

	transport := renewing.pool.transport
	transport.IdleConnTimeout = 0 // the timeout would hide a leak
	transport.TLSClientConfig.RootCAs = server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return Dialer(true)(ctx, network, c.resolvesTo.Load().Listener.Addr().String())
	}
	return c
}

func (c *renewalClient) advanceClock(d time.Duration) { c.elapsed.Add(int64(d)) }

// post reports an error unless it gets a complete response.
func (c *renewalClient) post(t *testing.T, url string) {
	t.Helper()
	c.postWithContext(t, t.Context(), url)
}

func (c *renewalClient) postWithContext(t *testing.T, ctx context.Context, url string) {
	t.Helper()
	req, _ := http.NewRequestWithContext(WithGuard(ctx, &Guard{}), http.MethodPost, url, strings.NewReader("{}"))
	resp, err := c.Do(req)
	if err != nil {
		t.Error(err)
		return
	}
	defer resp.Body.Close()
	if _, err := io.ReadAll(resp.Body); err != nil {
		t.Error(err)
	}
}

func TestURLClient_FollowsDNSChange(t *testing.T) {
	t.Parallel()
	oldServer := startCountingServer(t, respondEmpty)
	newServer := startCountingServer(t, respondEmpty)
	c := newRenewalClient(t, oldServer)
	for range 10 {
		c.post(t, oldServer.URL)
		c.resolvesTo.Store(newServer)
		c.advanceClock(time.Minute)
	}
	if oldServer.requests.Load() != 5 || newServer.requests.Load() != 5 {
		t.Errorf("the old server got %d requests and the new one %d, want 5 each", oldServer.requests.Load(), newServer.requests.Load())
	}
	if got := newServer.opened.Load(); got != 1 {
		t.Errorf("the new server got %d connections, want 1", got)
	}
	oldServer.awaitNoConnections(t)
	c.CloseIdleConnections()
	newServer.awaitNoConnections(t)
}

func TestURLClient_RenewalKeepsRequestInFlight(t *testing.T) {
	t.Parallel()
	for name, sendsHeaderFirst := range map[string]bool{"slow header": false, "slow body": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			renewed := make(chan struct{})
			oldServer := startCountingServer(t, func(w http.ResponseWriter, _ *http.Request) {
				if sendsHeaderFirst {
					w.(http.Flusher).Flush()
				}
				<-renewed
				_, _ = io.WriteString(w, "ok")
			})
			c := newRenewalClient(t, oldServer)
			var slow sync.WaitGroup
			slow.Go(func() { c.post(t, oldServer.URL) })
			testkit.Eventually(t, "the request is in flight", func() bool { return oldServer.requests.Load() == 1 })

			c.resolvesTo.Store(startCountingServer(t, respondEmpty))
			c.advanceClock(poolLifetime)
			c.post(t, oldServer.URL)
			close(renewed)
			slow.Wait()
			oldServer.awaitNoConnections(t)
		})
	}
}

// net/http marks a connection idle before it returns an empty response. A renewal in between must not lose the response.
func TestURLClient_RenewalKeepsEmptyResponse(t *testing.T) {
	t.Parallel()
	oldServer := startCountingServer(t, respondEmpty)
	newServer := startCountingServer(t, respondEmpty)
	c := newRenewalClient(t, oldServer)
	renewed := make(chan struct{})
	trace := &httptrace.ClientTrace{PutIdleConn: func(error) {
		defer close(renewed)
		c.resolvesTo.Store(newServer)
		c.advanceClock(poolLifetime)
		c.post(t, oldServer.URL)
	}}
	c.postWithContext(t, httptrace.WithClientTrace(t.Context(), trace), oldServer.URL)
	<-renewed
	oldServer.awaitNoConnections(t)
}

func TestURLClient_RenewalUnderLoad(t *testing.T) {
	t.Parallel()
	const senders, requestsEach, requestsPerPool = 4, 100, 20
	server := startCountingServer(t, respondEmpty)
	c := newRenewalClient(t, server)
	var all sync.WaitGroup
	for range senders {
		all.Go(func() {
			for range requestsEach {
				c.advanceClock(poolLifetime / requestsPerPool)
				c.post(t, server.URL)
			}
		})
	}
	all.Wait()
	if got := server.requests.Load(); got != senders*requestsEach {
		t.Errorf("got %d requests, want %d", got, senders*requestsEach)
	}
	c.CloseIdleConnections()
	server.awaitNoConnections(t)
}
