package channels

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/streams"
)

// Concurrent calls all succeed and respect the stream limit of each connection, even if the provider
// allows only one stream.
func TestNewClient_MoreCallsThanStreams(t *testing.T) {
	t.Parallel()
	for _, limit := range []int{1, 7} {
		var mu sync.Mutex
		active, most := map[string]int{}, 0 // by connection
		count := func(conn string, n int) {
			mu.Lock()
			defer mu.Unlock()
			active[conn] += n
			most = max(most, active[conn])
		}
		s, c := startStreamLimitedServer(t, limit, func(_ http.ResponseWriter, r *http.Request) {
			count(r.RemoteAddr, 1)
			defer count(r.RemoteAddr, -1)
			runtime.Gosched()
		})
		const calls = 60
		var wg sync.WaitGroup
		for i := range calls {
			wg.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				defer cancel()
				g := &Guard{}
				if i%3 == 1 {
					g.BeforeSend = func() error { return errors.New("too late") }
				}
				err := sendRequest(ctx, t, c, g, s.URL, "{}", nil)
				if refused := i%3 == 1; refused != errors.Is(err, ErrGate) || refused != (err != nil) {
					t.Errorf("limit %d, call %d: %v", limit, i, err)
				}
			})
		}
		wg.Wait()
		mu.Lock()
		if s.whole.Load() != calls*2/3 || most > limit {
			t.Errorf("limit %d: got %d requests, %d at once on one connection; want %d requests", limit, s.whole.Load(), most, calls*2/3)
		}
		mu.Unlock()
	}
}

func startStreamLimitedServer(t *testing.T, streams int, handler http.HandlerFunc) (*server, *http.Client) {
	t.Helper()
	s := newServer(handler)
	s.EnableHTTP2 = true
	s.Config.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: streams}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s, s.newClient(t, HTTP2)
}

func TestNewClient_AfterThePeerClosed(t *testing.T) {
	t.Parallel()
	s, c := startServer(t, HTTP2, respondOK)
	for want := range int32(3) {
		if err := sendRequest(t.Context(), t, c, &Guard{}, s.URL, "{}", nil); err != nil {
			t.Fatalf("call %d: %v", want, err)
		}
		if got := s.conns.Load(); got != want+1 {
			t.Fatalf("call %d: %d connections, want %d", want, got, want+1)
		}
		c.CloseIdleConnections()
	}
}

// Calls that waited for a failed dial share its error. Later calls dial again.
func TestStreams_FailedDialIsShared(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		release := make(chan struct{})
		dial := func(context.Context, string, string) (net.Conn, error) {
			dials.Add(1)
			<-release
			return nil, errors.New("no route")
		}
		c := &http.Client{Transport: &http2Transport{client: streams.NewClient(dial, &tls.Config{})}}
		var wg sync.WaitGroup
		for range 50 {
			wg.Go(func() {
				g := &Guard{}
				err := sendRequest(t.Context(), t, c, g, "https://example.com", "{}", nil)
				if r := TransportResult(err, g); r.Outcome != notifier.OutcomeNotSent || r.ProviderStatus != "no route" {
					t.Errorf("got %+v, want not_sent: no route", r)
				}
			})
		}
		synctest.Wait()
		close(release)
		wg.Wait()
		if n := dials.Load(); n != 1 {
			t.Errorf("50 calls at once dialled %d times, want 1", n)
		}
		_ = sendRequest(t.Context(), t, c, &Guard{}, "https://example.com", "{}", nil)
		if n := dials.Load(); n != 2 {
			t.Errorf("a call after them: %d dials, want 2", n)
		}
	})
}

// If a peer closes every connection before accepting a request, the call fails promptly instead of
// reconnecting until its deadline.
func TestNewClient_GoAwayOnEachNewConnection(t *testing.T) {
	t.Parallel()
	s := httptest.NewUnstartedServer(nil)
	s.TLS = &tls.Config{NextProtos: []string{http2.NextProtoTLS}}
	var conns atomic.Int32
	s.Config.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){
		http2.NextProtoTLS: func(_ *http.Server, c *tls.Conn, _ http.Handler) {
			conns.Add(1)
			sendImmediateGoAway(c)
		},
	}
	s.StartTLS()
	t.Cleanup(s.Close)
	c := (&server{Server: s}).newClient(t, HTTP2)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	g := &Guard{}
	err := sendRequest(ctx, t, c, g, s.URL, "{}", nil)
	if r := TransportResult(err, g); ctx.Err() != nil || r.Outcome != notifier.OutcomeNotSent || r.Reason != notifier.ReasonUnreachable || r.Again {
		t.Errorf("got %+v, want not_sent, unreachable, before the call's time is up", r)
	}
	if n := conns.Load(); n > 3 {
		t.Errorf("one call made %d connections, want at most %d", n, 3)
	}
}

// Result.Draining is set only for a graceful GOAWAY on a connection that has already accepted requests.
func TestNewClient_Draining(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		last uint32
		code http2.ErrCode
		want bool
	}{{1, http2.ErrCodeNo, true}, {0, http2.ErrCodeNo, false}, {1, http2.ErrCodeEnhanceYourCalm, false}} {
		s := httptest.NewUnstartedServer(nil)
		s.TLS = &tls.Config{NextProtos: []string{http2.NextProtoTLS}}
		s.Config.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){
			http2.NextProtoTLS: func(_ *http.Server, c *tls.Conn, _ http.Handler) { serveUntilStream(c, test.last, test.code) },
		}
		s.StartTLS()
		t.Cleanup(s.Close)
		c := (&server{Server: s}).newClient(t, HTTP2)
		if test.last > 0 {
			if err := sendRequest(t.Context(), t, c, &Guard{}, s.URL, "{}", nil); err != nil {
				t.Fatal(err)
			}
		}
		g := &Guard{}
		got := TransportResult(sendRequest(t.Context(), t, c, g, s.URL, "{}", nil), g)
		if got.Outcome != notifier.OutcomeNotSent || !got.Again || got.Draining != test.want {
			t.Errorf("%+v: got %+v", test, got)
		}
	}
}

// serveUntilStream responds with 200 to streams up to last, and with GOAWAY to later ones.
// Write errors are ignored because they also fail the next read.
func serveUntilStream(c net.Conn, last uint32, code http2.ErrCode) {
	if _, err := io.ReadFull(c, make([]byte, len(http2.ClientPreface))); err != nil {
		return
	}
	fr := http2.NewFramer(c, c)
	_ = fr.WriteSettings()
	for f, err := fr.ReadFrame(); err == nil; f, err = fr.ReadFrame() {
		switch f := f.(type) {
		case *http2.PingFrame:
			_ = fr.WritePing(true, f.Data)
		case *http2.DataFrame:
			if f.StreamID > last {
				_ = fr.WriteGoAway(last, code, nil)
				continue
			}
			const status200 = 0x88 // in HPACK's static table
			_ = fr.WriteHeaders(http2.HeadersFrameParam{StreamID: f.StreamID, BlockFragment: []byte{status200}, EndHeaders: true, EndStream: true})
		}
	}
}

// sendImmediateGoAway sends GOAWAY as its first frame and then acknowledges pings.
func sendImmediateGoAway(c net.Conn) {
	if _, err := io.ReadFull(c, make([]byte, len(http2.ClientPreface))); err != nil {
		return
	}
	fr := http2.NewFramer(c, c)
	if fr.WriteSettings() != nil || fr.WriteGoAway(0, http2.ErrCodeNo, nil) != nil {
		return
	}
	for {
		f, err := fr.ReadFrame()
		if err != nil {
			return
		}
		if p, ok := f.(*http2.PingFrame); ok && fr.WritePing(true, p.Data) != nil {
			return
		}
	}
}

// An arbitrary http.Request is sent over HTTP/2 as net/http would send it.
func TestNewClient_AnyRequest(t *testing.T) {
	t.Parallel()
	var got *http.Request
	s, c := startServer(t, HTTP2, func(_ http.ResponseWriter, r *http.Request) { got = r })
	for _, method := range []string{http.MethodGet, http.MethodPut, http.MethodPost} {
		req, err := http.NewRequestWithContext(WithGuard(t.Context(), &Guard{}), method, s.URL+"/a?b=c", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		req.Header = http.Header{"Connection": {"keep-alive"}, "Content-Length": {"7"}, "X-Two": {"1", "2"}}
		resp, err := c.Do(req)
		if err != nil {
			t.Fatalf("%s: %v", method, err)
		}
		resp.Body.Close()
		if got.Method != method || got.RequestURI != "/a?b=c" || len(got.Header["X-Two"]) != 2 || got.Header.Get("Connection") != "" {
			t.Errorf("%s: got %s %s with %v", method, got.Method, got.RequestURI, got.Header)
		}
	}
}

func TestHostPort(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"https://example.com/x":    "example.com:443",
		"https://example.com:8443": "example.com:8443",
		"https://[::1]/x":          "[::1]:443",
		"https://[::1]:8443":       "[::1]:8443",
	} {
		if got := hostPort(httptest.NewRequest(http.MethodPost, url, nil).URL); got != want {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
	}
}

func TestNewClient_WaitingForAnothersDial(t *testing.T) {
	t.Parallel()
	// This peer accepts connections but never responds.
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	c, err := NewClient(AccountConfig{AllowPrivate: true}, HTTP2)
	if err != nil {
		t.Fatal(err)
	}
	url := "https://" + l.Addr().String()
	first, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { _ = sendRequest(first, t, c, &Guard{}, url, "{}", nil) })
	conn, err := l.Accept() // the first call is dialling now
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	second, done := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer done()
	g := &Guard{}
	start := time.Now()
	err = sendRequest(second, t, c, g, url, "{}", nil)
	if took := time.Since(start); took > handshakeTimeout/2 {
		t.Errorf("the second call came back after %v; its context had ended after 50ms", took)
	}
	if r := TransportResult(err, g); r.Outcome != notifier.OutcomeNotSent || r.Reason != notifier.ReasonUnreachable {
		t.Errorf("got %+v, want not_sent, unreachable", r)
	}
	cancel()
	wg.Wait()
}
