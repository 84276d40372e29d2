package channels

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/descriptors"
	"github.com/notifier/notifier/internal/testkit"
)

var burstHosts = flag.Int("burst.hosts", 20, "the number of hosts in TestURLClient_HandshakesInABurst")

// handshakeServer is an HTTPS server for every subdomain of example.com, which counts its requests and handshakes.
type handshakeServer struct {
	*httptest.Server
	requests, full, resumed atomic.Int32
}

func startHandshakeServer(t *testing.T, config *tls.Config) *handshakeServer {
	s := new(handshakeServer)
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { s.requests.Add(1) }))
	s.TLS = config
	s.TLS.VerifyConnection = func(c tls.ConnectionState) error {
		if c.DidResume {
			s.resumed.Add(1)
		} else {
			s.full.Add(1)
		}
		return nil
	}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

// newClient returns the client of a new account, which reaches s under every name.
func (s *handshakeServer) newClient(t *testing.T) *http.Client {
	client, err := NewURLClient(AccountConfig{AllowPrivate: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.CloseIdleConnections)
	transport := client.Transport.(SingleShot).Base.(renegotiatingTransport).pool.transport
	transport.TLSClientConfig.RootCAs = s.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, s.Listener.Addr().String())
	}
	return client
}

func postToHost(ctx context.Context, client *http.Client, g *Guard, host int) error {
	req, err := http.NewRequestWithContext(WithGuard(ctx, g), http.MethodPost, fmt.Sprintf("https://h%d.example.com", host), strings.NewReader("{}"))
	if err != nil {
		return err
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

func TestURLClient_HandshakesInABurst(t *testing.T) {
	const perHost, inFlight = 25, 10
	hosts := *burstHosts
	for name, c := range map[string]struct {
		version uint16
		hostOf  func(request int) int
	}{
		"host by host":          {tls.VersionTLS13, func(i int) int { return i / perHost }},
		"host by host, TLS 1.2": {tls.VersionTLS12, func(i int) int { return i / perHost }},
		"hosts in turn":         {tls.VersionTLS13, func(i int) int { return i % hosts }},
	} {
		t.Run(name, func(t *testing.T) {
			server := startHandshakeServer(t, &tls.Config{MaxVersion: c.version})
			client := server.newClient(t)
			var next atomic.Int32
			var senders sync.WaitGroup
			for range inFlight {
				senders.Go(func() {
					for i := int(next.Add(1)) - 1; i < hosts*perHost; i = int(next.Add(1)) - 1 {
						if err := postToHost(t.Context(), client, new(Guard), c.hostOf(i)); err != nil {
							t.Error(err)
						}
					}
				})
			}
			senders.Wait()
			full := int(server.full.Load())
			t.Logf("%d requests to %d hosts: %d full handshakes (× %.2f), %d resumed", server.requests.Load(), hosts, full, float64(full)/float64(hosts), server.resumed.Load())
			if full > 2*hosts || int(server.requests.Load()) != hosts*perHost {
				t.Errorf("want %d requests, and at most two full handshakes per host", hosts*perHost)
			}
		})
	}
}

// A server that issues no sessions needs its connection to be kept, even while many other hosts get requests.
func TestURLClient_KeepsConnectionsToManyHosts(t *testing.T) {
	t.Parallel()
	testkit.RequireOpenFiles(t, 1024)
	hosts := min(200, defaultIdleConns+extraIdleURLConns(descriptors.Share())) // a low limit allows fewer idle connections
	server := startHandshakeServer(t, &tls.Config{SessionTicketsDisabled: true})
	client := server.newClient(t)
	client.Transport.(SingleShot).Base.(renegotiatingTransport).pool.transport.IdleConnTimeout = time.Hour // for slow machines
	for i := range 3 * hosts {
		if err := postToHost(t.Context(), client, new(Guard), i%hosts); err != nil {
			t.Fatal(err)
		}
	}
	if full := int(server.full.Load()); full > 2*hosts {
		t.Errorf("got %d full handshakes for %d hosts", full, hosts)
	}
}

func TestExtraIdleURLConns(t *testing.T) {
	t.Parallel()
	for share, want := range map[int]int{256: 8, 16384: 400} {
		if got := extraIdleURLConns(share); got != want {
			t.Errorf("a share of %d descriptors: got %d connections, want %d", share, got, want)
		}
	}
}

func TestURLClient_SessionsStayInTheirAccount(t *testing.T) {
	t.Parallel()
	server := startHandshakeServer(t, new(tls.Config))
	first, second := server.newClient(t), server.newClient(t)
	for i, c := range []struct {
		client        *http.Client
		full, resumed int32
	}{{first, 1, 0}, {first, 1, 1}, {second, 2, 1}} {
		if err := postToHost(t.Context(), c.client, new(Guard), 0); err != nil {
			t.Fatal(err)
		}
		c.client.CloseIdleConnections()
		if full, resumed := server.full.Load(), server.resumed.Load(); full != c.full || resumed != c.resumed {
			t.Errorf("request %d: got %d full and %d resumed handshakes, want %d and %d", i, full, resumed, c.full, c.resumed)
		}
	}
}

func TestURLClient_FailedResumptionIsNotSent(t *testing.T) {
	t.Parallel()
	server := startHandshakeServer(t, &tls.Config{
		UnwrapSession: func([]byte, tls.ConnectionState) (*tls.SessionState, error) { return nil, net.ErrClosed },
	})
	client := server.newClient(t)
	for i, wantSent := range []bool{true, false, true, true, true} { // after the failure, the client offers no more sessions
		g := new(Guard)
		err := postToHost(t.Context(), client, g, 0)
		client.CloseIdleConnections()
		if (err == nil) != wantSent || err != nil && TransportResult(err, g).Outcome != notifier.OutcomeNotSent {
			t.Errorf("request %d: got %v, want success (%t) or else not_sent", i, err, wantSent)
		}
	}
	if got := server.requests.Load(); got != 4 {
		t.Errorf("the server got %d requests, want 4", got)
	}
}

func TestURLClient_OversizedSessionIsNotKept(t *testing.T) {
	t.Parallel()
	server := startHandshakeServer(t, &tls.Config{
		WrapSession: func(tls.ConnectionState, *tls.SessionState) ([]byte, error) {
			return make([]byte, maxSessionBytes), nil
		},
		UnwrapSession: func([]byte, tls.ConnectionState) (*tls.SessionState, error) {
			t.Error("the client offered the session")
			return nil, nil
		},
	})
	client := server.newClient(t)
	for range 2 {
		if err := postToHost(t.Context(), client, new(Guard), 0); err != nil {
			t.Fatal(err)
		}
		client.CloseIdleConnections()
	}
}

// crypto/tls discards an expired session in the same way as one whose resumption failed.
func TestURLClient_ResumesAgainAfterASessionExpired(t *testing.T) {
	t.Parallel()
	server := startHandshakeServer(t, new(tls.Config))
	client := server.newClient(t)
	client.Transport.(SingleShot).Base.(renegotiatingTransport).sessions.Put("h0.example.com", nil)
	for range 2 {
		if err := postToHost(t.Context(), client, new(Guard), 0); err != nil {
			t.Fatal(err)
		}
		client.CloseIdleConnections()
	}
	if got := server.resumed.Load(); got != 1 {
		t.Errorf("got %d resumed handshakes, want 1", got)
	}
}

// Renewing the connection pool cancels the handshakes that no request waits for.
func TestURLClient_ResumesAfterACancelledHandshake(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan struct{})
	server := startHandshakeServer(t, &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		cancel()
		<-ended
		return nil, nil
	}})
	client := server.newClient(t)
	trace := &httptrace.ClientTrace{TLSHandshakeDone: func(tls.ConnectionState, error) { close(ended) }}
	if err := postToHost(httptrace.WithClientTrace(ctx, trace), client, new(Guard), 0); err == nil {
		t.Fatal("the cancelled request succeeded")
	}
	client.CloseIdleConnections()
	<-ended
	for range 2 {
		if err := postToHost(t.Context(), client, new(Guard), 0); err != nil {
			t.Fatal(err)
		}
		client.CloseIdleConnections()
	}
	if got := server.resumed.Load(); got != 1 {
		t.Errorf("got %d resumed handshakes, want 1", got)
	}
}

func TestSessionCache_HostWithoutSessionsDelaysOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSessionCache()
		for i, step := range []struct {
			host string
			wait time.Duration
		}{{"a", 0}, {"b", 0}, {"a", firstSessionWait}, {"a", 0}} {
			began := time.Now()
			if _, ok := c.Get(step.host); ok || time.Since(began) != step.wait {
				t.Errorf("handshake %d: got a session (%t) after %s, want none after %s", i, ok, time.Since(began), step.wait)
			}
		}
	})
}
