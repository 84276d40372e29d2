package api

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

func TestPreferWait(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		lines []string
		want  time.Duration
		ok    bool
	}{
		{nil, 0, false},
		{[]string{"wait=5"}, 5 * time.Second, true},
		{[]string{"WAIT = 5"}, 5 * time.Second, true},
		{[]string{`wait="5"`}, 5 * time.Second, true},
		{[]string{"respond-async, wait=5; x=1"}, 5 * time.Second, true},
		{[]string{"return=minimal", "wait=5"}, 5 * time.Second, true},
		{[]string{"wait=5, wait=7"}, 5 * time.Second, true},
		{[]string{"wait=0"}, 0, true},
		{[]string{"wait=31"}, calls.MaxWait, true},
		{[]string{"wait=2000000000"}, calls.MaxWait, true},
		{[]string{"wait=99999999999999999999"}, 0, false},
		{[]string{"wait=-1"}, 0, false},
		{[]string{"wait=5s"}, 0, false},
		{[]string{"wait"}, 0, false},
		{[]string{"handling=lenient"}, 0, false},
	} {
		got, ok := parsePreferWait(http.Header{"Prefer": tc.lines})
		if got != tc.want || ok != tc.ok {
			t.Errorf("%q: got %v, %v; want %v, %v", tc.lines, got, ok, tc.want, tc.ok)
		}
	}
}

// pipeListener is an in-memory listener, so that a server's deadlines use synctest's clock.
type pipeListener struct {
	conns chan net.Conn
	done  chan struct{}
}

func (p *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.done:
		return nil, net.ErrClosed
	}
}

func (p *pipeListener) Close() error {
	select {
	case <-p.done:
	default:
		close(p.done)
	}
	return nil
}

func (p *pipeListener) Addr() net.Addr { return &net.UnixAddr{Name: "pipe", Net: "pipe"} }

func (p *pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	p.conns <- theirs
	return ours, nil
}

// sendThroughServer sends one notification through a server from NewServer.
func sendThroughServer(t *testing.T, h http.Handler, prefer string) *http.Response {
	t.Helper()
	l := &pipeListener{conns: make(chan net.Conn), done: make(chan struct{})}
	server := NewServer("", h)
	go func() { _ = server.Serve(l) }()
	defer server.Close()
	transport := &http.Transport{DialContext: l.dial, DisableKeepAlives: true}
	r, err := http.NewRequest("POST", "http://localhost/v1/notifications", strings.NewReader(shipped))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set(keyHeader, "k")
	r.Header.Set("Prefer", prefer)
	w, err := transport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, w.Body); err != nil {
		t.Fatal(err)
	}
	_ = w.Body.Close()
	return w
}

func TestWait_Settled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, start := newTestAPI(), time.Now()
		time.AfterFunc(3*time.Second, func() { close(s.settled) })
		w := s.doRequest("POST", "/v1/notifications", shipped, keyHeader, "k", "Prefer", "wait=10")
		n := wantNotification(t, w, http.StatusAccepted)
		if took := time.Since(start); took != 3*time.Second {
			t.Errorf("the response took %v, want 3s", took)
		}
		if got := w.Header().Get("Preference-Applied"); n.State != notifier.StateSent || got != "wait=10" {
			t.Errorf("got state %q, Preference-Applied %q", n.State, got)
		}
	})
}

// The response arrives even if acceptance and the longest wait together exceed the server's read
// and write timeouts. The request's context is not cancelled early.
func TestWait_TimeOutOverARealServer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, start, accept := newTestAPI(), time.Now(), time.Second
		s.hang = make(chan struct{})
		time.AfterFunc(accept, func() { close(s.hang) })
		w := sendThroughServer(t, s, "wait=60")
		if w.StatusCode != http.StatusAccepted || w.Header.Get("Preference-Applied") != "wait=30" {
			t.Errorf("got %d, Preference-Applied %q", w.StatusCode, w.Header.Get("Preference-Applied"))
		}
		if took := time.Since(start); took != accept+calls.MaxWait {
			t.Errorf("the response took %v, want %v", took, accept+calls.MaxWait)
		}
		if !errors.Is(s.waited, context.DeadlineExceeded) {
			t.Errorf("the wait ended with %v, want the deadline", s.waited)
		}
	})
}

func TestWait_Drain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		draining := make(chan struct{})
		s, start := newTestAPI(func(c *Config) { c.Draining = draining }), time.Now()
		time.AfterFunc(2*time.Second, func() { close(draining) })
		n := wantNotification(t, s.doRequest("POST", "/v1/notifications", shipped, keyHeader, "k", "Prefer", "wait=10"), http.StatusAccepted)
		if took := time.Since(start); took != 2*time.Second || n.State != notifier.StatePending {
			t.Errorf("got state %q after %v, want pending after 2s", n.State, took)
		}
	})
}

// deliveringWaiter returns a state that its backend does not store.
type deliveringWaiter struct{ calls.Backend }

func (w deliveringWaiter) WaitResult(ctx context.Context, tenant string, id notifier.ID) (*notifier.Notification, error) {
	n, err := w.Notification(ctx, tenant, id)
	if err == nil {
		n.State = notifier.StateDelivered
	}
	return n, err
}

func TestWait_DoesNotReadTheResultAgain(t *testing.T) {
	t.Parallel()
	s := newTestAPI(func(c *Config) { c.Backend = deliveringWaiter{c.Backend} })
	w := s.doRequest("POST", "/v1/notifications", shipped, keyHeader, "k", "Prefer", "wait=10")
	if n := wantNotification(t, w, http.StatusAccepted); n.State != notifier.StateDelivered {
		t.Errorf("got %s, want the waiter's result", n.State)
	}
}

func TestWait_NotApplied(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		w := newTestAPI().doRequest("POST", "/v1/notifications", shipped, keyHeader, "k", "Prefer", "wait=soon")
		wantNotification(t, w, http.StatusAccepted)
		if took := time.Since(start); took != 0 || w.Header().Get("Preference-Applied") != "" {
			t.Errorf("got %q after %v, want no wait", w.Header().Get("Preference-Applied"), took)
		}
	})
}

// Beyond MaxWaits, a request gets an immediate response without Preference-Applied.
func TestWait_Bounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTestAPI()
		for range calls.MaxWaits {
			go s.doRequest("POST", "/v1/notifications", shipped, keyHeader, "k", "Prefer", "wait=10")
		}
		synctest.Wait()
		w := s.doRequest("POST", "/v1/notifications", shipped, keyHeader, "k", "Prefer", "wait=10")
		wantNotification(t, w, http.StatusOK)
		if got := w.Header().Get("Preference-Applied"); got != "" {
			t.Errorf("got Preference-Applied %q, want none", got)
		}
		close(s.settled)
		synctest.Wait()
		w = s.doRequest("POST", "/v1/notifications", shipped, keyHeader, "k", "Prefer", "wait=10")
		if w.Header().Get("Preference-Applied") == "" {
			t.Error("the wait was not applied after the others had ended")
		}
	})
}

func TestInFlight_Bounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTestAPI()
		s.hang = make(chan struct{})
		for range maxInFlight {
			go s.doRequest("POST", "/v1/notifications", shipped, keyHeader, "k")
		}
		synctest.Wait()
		w := s.doRequest("POST", "/v1/notifications", shipped, keyHeader, "k")
		wantProblem(t, w, http.StatusServiceUnavailable, notifier.CodeOverloaded, "")
		if got := w.Header().Get("Retry-After"); got != "1" {
			t.Errorf("got Retry-After %q, want 1", got)
		}
		if got := s.doRequest("GET", "/healthz", "").Code; got != http.StatusOK {
			t.Errorf("healthz: got %d under load", got)
		}
		close(s.hang)
		synctest.Wait()
		wantNotification(t, s.doRequest("POST", "/v1/notifications", shipped, keyHeader, "k"), http.StatusOK)
	})
}

// The read timeout ends a request whose body arrives too slowly. Only a request that may be valid gets a status that
// clients retry, and none counts as a failure of the server.
func TestServer_SlowBody(t *testing.T) {
	t.Parallel()
	const headers, stalled = " HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n", "Content-Length: 100\r\n\r\n{"
	for request, status := range map[string]string{
		"POST /v1/notifications" + headers + stalled:                                              "503",
		"DELETE /v1/suppressions/sup_1" + headers + stalled:                                       "503",
		"POST /v1/notifications" + headers + "Transfer-Encoding: chunked\r\n\r\nnot a length\r\n": "400",
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &pipeListener{conns: make(chan net.Conn), done: make(chan struct{})}
			s := newTestAPI()
			server := NewServer("", s)
			go func() { _ = server.Serve(l) }()
			conn, err := l.dial(t.Context(), "", "")
			if err != nil {
				t.Fatal(err)
			}
			start := time.Now()
			if _, err := io.WriteString(conn, request); err != nil {
				t.Fatal(err)
			}
			response, err := io.ReadAll(conn)
			if err != nil || !strings.HasPrefix(string(response), "HTTP/1.1 "+status) {
				t.Errorf("%q: got %q, %v; want %s", request, response, err, status)
			}
			if took := time.Since(start); status == "503" && (took < readTimeout || took > readTimeout+time.Second) {
				t.Errorf("%q: cut off after %v, want %v", request, took, readTimeout)
			}
			if failed := s.countFailures(t); len(failed) > 0 {
				t.Errorf("%q: got the failures %v, want none", request, failed)
			}
			_ = conn.Close()
			_ = server.Close()
		})
	}
}

func TestShutdown_ClosesUnusedConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &pipeListener{conns: make(chan net.Conn), done: make(chan struct{})}
		server := NewServer("", http.NotFoundHandler())
		go func() { _ = server.Serve(l) }()
		unused, _ := l.dial(t.Context(), "", "")
		defer unused.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := server.Shutdown(ctx); err != nil {
			t.Errorf("Shutdown waited for a connection that sent nothing: %v", err)
		}
	})
}
