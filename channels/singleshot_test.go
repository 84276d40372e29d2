package channels

import (
	"context"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// server is a loopback server that counts complete requests.
type server struct {
	*httptest.Server
	whole, conns atomic.Int32
}

// startServer starts a server whose handler runs after the whole body is read.
func startServer(t *testing.T, p Protocol, handler http.HandlerFunc) (*server, *http.Client) {
	t.Helper()
	s := newServer(handler)
	s.EnableHTTP2 = p == HTTP2
	s.StartTLS()
	t.Cleanup(s.Close)
	return s, s.newClient(t, p)
}

func newServer(handler http.HandlerFunc) *server {
	s := &server{}
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return
		}
		s.whole.Add(1)
		handler(w, r)
	}))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			s.conns.Add(1)
		}
	}
	return s
}

func (s *server) newClient(t *testing.T, p Protocol) *http.Client {
	t.Helper()
	c, err := NewClient(AccountConfig{CAFile: writeCAFile(t, s.Server), AllowPrivate: true}, p)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

func writeCAFile(t *testing.T, s *httptest.Server) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ca.pem")
	b := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func sendRequest(ctx context.Context, t *testing.T, c *http.Client, g *Guard, url, body string, header http.Header) error {
	t.Helper()
	req, err := http.NewRequestWithContext(WithGuard(ctx, g), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(req.Header, header)
	resp, err := c.Do(req)
	if err == nil {
		resp.Body.Close()
	}
	return err
}

func respondOK(http.ResponseWriter, *http.Request) {}

func hangUp(w http.ResponseWriter, _ *http.Request) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err == nil {
		conn.Close()
	}
}

func TestSingleShot_IdempotencyKeyOnAKeptConnection(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"Idempotency-Key", "X-Idempotency-Key"} {
		var got atomic.Value
		s, c := startServer(t, HTTP1, func(w http.ResponseWriter, r *http.Request) {
			if key := r.Header.Get(name); key != "" {
				got.Store(key)
				hangUp(w, r)
			}
		})
		header := http.Header{name: {"k1"}}
		if err := sendRequest(t.Context(), t, c, &Guard{}, s.URL, "{}", nil); err != nil {
			t.Fatal(err)
		}
		g := &Guard{}
		err := sendRequest(t.Context(), t, c, g, s.URL, "{}", header)
		r := TransportResult(err, g)
		if r.Outcome != notifier.OutcomeUnknown || r.Reason != notifier.ReasonReplyLost || g.HiddenResend() {
			t.Errorf("%s: got %+v, hidden resend %v, want unknown, reply_lost", name, r, g.HiddenResend())
		}
		if n := s.whole.Load(); n != 2 || got.Load() != "k1" {
			t.Errorf("%s: the server read %d requests and the key %v, want 2 and k1", name, n, got.Load())
		}
		if s.conns.Load() != 1 {
			t.Errorf("%s: the connection was not kept alive; this test shows nothing", name)
		}

		// As a control, check that a plain net/http client sends the request twice after the same fault.
		plain := s.Client()
		plain.Transport.(*http.Transport).ForceAttemptHTTP2 = false
		_ = sendRequest(t.Context(), t, plain, &Guard{}, s.URL, "{}", nil)
		before := s.whole.Load()
		_ = sendRequest(t.Context(), t, plain, &Guard{}, s.URL, "{}", header)
		if n := s.whole.Load() - before; n != 2 {
			t.Errorf("%s: a plain client sent %d requests; this test shows nothing", name, n)
		}
	}
}

func TestSingleShot_SecondRequestUnderOneGuard(t *testing.T) {
	t.Parallel()
	s, c := startServer(t, HTTP1, respondOK)
	g := &Guard{}
	if err := sendRequest(t.Context(), t, c, g, s.URL, "{}", nil); err != nil || g.HiddenResend() {
		t.Fatalf("first: %v, hidden resend %v", err, g.HiddenResend())
	}
	if err := sendRequest(t.Context(), t, c, g, s.URL, "{}", nil); !errors.Is(err, ErrSecondSend) || !g.HiddenResend() {
		t.Errorf("second: %v, hidden resend %v, want ErrSecondSend, true", err, g.HiddenResend())
	}
	if n := s.whole.Load(); n != 1 {
		t.Errorf("the server read %d requests, want 1", n)
	}
	if a := g.Answer(); a == nil || a.Status != http.StatusOK {
		t.Errorf("the second request took the first one's answer: %+v", a)
	}
}

func TestSingleShot_RedirectByALibraryThatFollows(t *testing.T) {
	t.Parallel()
	s, c := startServer(t, HTTP1, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
	})
	g := &Guard{}
	if err := sendRequest(t.Context(), t, c, g, s.URL, "{}", nil); err != nil || g.Answer().Status != http.StatusTemporaryRedirect {
		t.Errorf("got %v and %+v, want the redirect itself", err, g.Answer())
	}
	c.CheckRedirect = nil
	g = &Guard{}
	if err := sendRequest(t.Context(), t, c, g, s.URL, "{}", nil); err == nil || g.Answer() == nil || g.Answer().Status != http.StatusTemporaryRedirect {
		t.Errorf("following: got %v and %+v, want an error and the redirect kept", err, g.Answer())
	}
	if n := s.whole.Load(); n != 2 {
		t.Errorf("the server read %d requests, want one for each guard", n)
	}
}

func TestSingleShot_NoGuard(t *testing.T) {
	t.Parallel()
	s, c := startServer(t, HTTP1, respondOK)
	resp, err := c.Post(s.URL, "application/json", strings.NewReader("{}"))
	if err == nil {
		resp.Body.Close()
	}
	if !errors.Is(err, errNoGuard) || s.whole.Load() != 0 {
		t.Errorf("got %v and %d requests, want an error and none", err, s.whole.Load())
	}
}

func TestSingleShot_Gate(t *testing.T) {
	t.Parallel()
	no := errors.New("too late")
	for _, p := range []Protocol{HTTP1, HTTP2} {
		for _, body := range []string{"{}", ""} {
			s, c := startServer(t, p, respondOK)
			g := &Guard{BeforeSend: func() error { return no }}
			err := sendRequest(t.Context(), t, c, g, s.URL, body, nil)
			if !errors.Is(err, ErrGate) || !errors.Is(err, no) {
				t.Errorf("HTTP/%d, body %q: got %v, want the gate's error", p, body, err)
			}
			if r := TransportResult(err, g); r.Outcome != notifier.OutcomeNotSent || r.Reason != notifier.ReasonGate {
				t.Errorf("HTTP/%d, body %q: got %+v, want not_sent, gate", p, body, r)
			}
			if err := sendRequest(t.Context(), t, c, &Guard{}, s.URL, body, nil); err != nil {
				t.Errorf("HTTP/%d, body %q: the next request: %v", p, body, err)
			}
			if n := s.whole.Load(); n != 1 {
				t.Errorf("HTTP/%d, body %q: the server read %d requests, want 1", p, body, n)
			}
		}
	}
}

// A receiver can act on the headers alone, so a blocked request writes nothing, on a new or a reused connection.
func TestSingleShot_GateStopsTheHeaders(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(http.Handler) *httptest.Server{"http": httptest.NewServer, "https": httptest.NewTLSServer} {
		var calls atomic.Int32
		s := start(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls.Add(1) }))
		c := withoutRedirects(SingleShot{Base: s.Client().Transport})
		for _, blocked := range []bool{true, false, true, false} {
			g := &Guard{}
			if blocked {
				g.BeforeSend = func() error { return errors.New("paused") }
			}
			err := sendRequest(t.Context(), t, c, g, s.URL, "{}", nil)
			if blocked != (err != nil) || blocked && (!errors.Is(err, ErrGate) || TransportResult(err, g).Reason != notifier.ReasonGate) {
				t.Errorf("%s, blocked %t: got %v", name, blocked, err)
			}
		}
		if s.Close(); calls.Load() != 2 {
			t.Errorf("%s: the handler ran %d times, want 2", name, calls.Load())
		}
	}
}

func TestSingleShot_GuardSparesOtherStreams(t *testing.T) {
	t.Parallel()
	s, c := startServer(t, HTTP2, respondOK)
	if err := sendRequest(t.Context(), t, c, &Guard{}, s.URL, "{}", nil); err != nil {
		t.Fatal(err)
	}
	const calls = 200 // below the server's stream limit
	var wg sync.WaitGroup
	for i := range calls {
		wg.Go(func() {
			g := &Guard{}
			if i%2 == 1 {
				g.BeforeSend = func() error { return errors.New("too late") }
			}
			err := sendRequest(t.Context(), t, c, g, s.URL, "{}", nil)
			if refused := i%2 == 1; refused != errors.Is(err, ErrGate) || refused != (err != nil) {
				t.Errorf("call %d: %v", i, err)
			}
		})
	}
	wg.Wait()
	if n := s.whole.Load(); n != 1+calls/2 {
		t.Errorf("the server read %d requests, want %d", n, 1+calls/2)
	}
	if n := s.conns.Load(); n != 1 {
		t.Errorf("there were %d connections, want 1", n)
	}
}

func TestSingleShot_RecordsResponse(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", maxResponseBytes+100)
	for _, test := range []struct {
		name    string
		handler http.HandlerFunc
		body    string
		cut     bool
	}{
		{"whole", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<html>") }, "<html>", false},
		{"empty", respondOK, "", false},
		{"too long", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, long) }, long[:maxResponseBytes], true},
		{"cut off", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Length", "100")
			io.WriteString(w, "half")
			http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler)
		}, "half", true},
	} {
		for _, p := range []Protocol{HTTP1, HTTP2} {
			s, c := startServer(t, p, test.handler)
			g := &Guard{}
			if err := sendRequest(t.Context(), t, c, g, s.URL, "{}", nil); err != nil {
				t.Errorf("%s, HTTP/%d: %v", test.name, p, err)
			}
			a := g.Answer()
			if a == nil || a.Status != http.StatusOK || string(a.Body) != test.body || (a.Err != nil) != test.cut {
				t.Errorf("%s, HTTP/%d: kept %+v", test.name, p, a)
			}
		}
	}
}

// endlessBody is a transport whose response bodies never end.
type endlessBody struct{}

func (endlessBody) RoundTrip(r *http.Request) (*http.Response, error) {
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return nil, err
	}
	pr, pw := io.Pipe()
	context.AfterFunc(r.Context(), func() { pw.CloseWithError(context.Cause(r.Context())) })
	return &http.Response{StatusCode: http.StatusAccepted, Body: pr}, nil
}

func TestSingleShot_EndlessBody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := &Guard{}
		start := time.Now()
		err := sendRequest(t.Context(), t, &http.Client{Transport: SingleShot{endlessBody{}}}, g, "https://example.com", "{}", nil)
		if took := time.Since(start); err != nil || took != bodyTimeout {
			t.Errorf("got %v after %v, want an answer after %v", err, took, bodyTimeout)
		}
		if a := g.Answer(); a == nil || a.Status != http.StatusAccepted || a.Err == nil {
			t.Errorf("kept %+v, want status 202 and an error for the body", a)
		}
	})
}

type recordingTransport struct{ got *http.Request }

func (w *recordingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w.got = r
	_, err := io.Copy(io.Discard, r.Body)
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}, err
}

func TestSingleShot_NothingToRewind(t *testing.T) {
	t.Parallel()
	for _, body := range []string{"{}", ""} {
		w := &recordingTransport{}
		header := http.Header{"Idempotency-Key": {"k1"}, "X-Idempotency-Key": nil, "Accept": {"*/*"}}
		if err := sendRequest(t.Context(), t, &http.Client{Transport: SingleShot{w}}, &Guard{}, "https://example.com", body, header); err != nil {
			t.Fatal(err)
		}
		if w.got.GetBody != nil || w.got.Body == http.NoBody {
			t.Errorf("body %q can be rewound", body)
		}
		if want := int64(len(body)); w.got.ContentLength != want && (body != "" || w.got.ContentLength != -1) {
			t.Errorf("body %q: the length is %d", body, w.got.ContentLength)
		}
		want := http.Header{"idempotency-key": {"k1"}, "Accept": {"*/*"}}
		if diff := cmp.Diff(want, w.got.Header); diff != "" {
			t.Errorf("headers (-want +got):\n%s", diff)
		}
		if header["Idempotency-Key"] == nil {
			t.Error("the caller's own headers were changed")
		}
	}
}

// The server holds every response until it has more requests than one connection allows.
func TestSingleShot_AddsConnectionsWhenStreamsRunOut(t *testing.T) {
	t.Parallel()
	const streams = 4
	var hold atomic.Bool
	release := make(chan struct{})
	s := newServer(func(http.ResponseWriter, *http.Request) {
		if hold.Load() {
			<-release
		}
	})
	s.EnableHTTP2, s.Config.HTTP2 = true, &http.HTTP2Config{MaxConcurrentStreams: streams}
	s.StartTLS()
	t.Cleanup(s.Close)
	c, calls := s.newClient(t, HTTP2), 0
	send := func() {
		if err := sendRequest(t.Context(), t, c, &Guard{}, s.URL, "{}", nil); err != nil {
			t.Error(err)
		}
	}
	send()
	hold.Store(true)
	var wg sync.WaitGroup
	testkit.Eventually(t, "three connections are full", func() bool {
		calls++
		wg.Go(send)
		return s.whole.Load() > 3*streams
	})
	close(release)
	wg.Wait()
	if got := int(s.whole.Load()); got != calls+1 {
		t.Errorf("the server read %d requests, want %d", got, calls+1)
	}
}
