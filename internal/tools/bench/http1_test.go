package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestAcceptedLength(t *testing.T) {
	t.Parallel()
	const whole = "HTTP/1.1 202 Accepted\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}"
	for name, c := range map[string]struct {
		in   string
		want int
	}{
		"whole":               {whole, len(whole)},
		"another after it":    {whole + "HTTP/1.1 400", len(whole)},
		"no status line":      {whole[23:], 0},
		"names in lower case": {"HTTP/1.1 202 \r\ncontent-length:2\r\n\r\n{}", 37},
		"no body":             {"HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n", 44},
		"half a body":         {whole[:len(whole)-1], 0},
		"half a header":       {whole[:40], 0},
		"nothing":             {"", 0},
		"the last connection": {strings.Replace(whole, "Content-Type: application/json", "connection: close", 1), 0},
		"in chunks":           {"HTTP/1.1 202 Accepted\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 0},
		"no length":           {"HTTP/1.1 202 Accepted\r\n\r\n", 0},
		"a length below zero": {"HTTP/1.1 202 Accepted\r\nContent-Length: -1\r\n\r\n", 0},
		"a length of letters": {"HTTP/1.1 202 Accepted\r\nContent-Length: x\r\n\r\n", 0},
		"200":                 {strings.Replace(whole, "202", "200", 1), 0},
		"refused":             {strings.Replace(whole, "202", "429", 1), 0},
	} {
		if got := acceptedLength([]byte(c.in)); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

// The loader accepts every form of 202 and reports any other response as an error.
func TestLoader_Responses(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		answer http.HandlerFunc
		want   string // substring of the error, or empty for success
		conns  int    // for two requests
	}{
		"accepted": {func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(202) }, "", 1},
		"in chunks": {func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(202)
			_ = http.NewResponseController(w).Flush()
			fmt.Fprint(w, "{}")
		}, "", 1},
		"longer than a buffer": {func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(202)
			fmt.Fprint(w, strings.Repeat("x", 10_000))
		}, "", 1},
		"closes": {func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Connection", "close")
			w.WriteHeader(202)
		}, "", 2},
		"200":      {func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "known") }, "returned 200 OK: known", 0},
		"refused":  {func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no such type", 400) }, "returned 400 Bad Request: no such type", 0},
		"busy":     {func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) }, "returned 503", 0},
		"moved":    {func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/", http.StatusTemporaryRedirect) }, "returned 307", 0},
		"hangs up": {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "EOF", 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var mu sync.Mutex
			conns := map[string]bool{}
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				mu.Lock()
				conns[r.RemoteAddr] = true
				mu.Unlock()
				c.answer(w, r)
			}))
			t.Cleanup(s.Close)
			l := newLoader("")
			t.Cleanup(l.conns.closeAll)
			for range 2 {
				err := l.send(t.Context(), &target{name: "it", base: s.URL, typ: "t"}, time.Now())
				if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
					t.Fatalf("got %v, want %q", err, c.want)
				}
			}
			if c.want == "" && len(conns) != c.conns {
				t.Errorf("got %d connections, want %d", len(conns), c.conns)
			}
			for _, x := range l.probes {
				if x.accepted != (c.want == "") || x.accepted != (x.answered >= x.at) {
					t.Errorf("got %+v", x)
				}
			}
		})
	}
}

// Reusing a buffer must not leak bytes from the previous request.
func TestLoader_Requests(t *testing.T) {
	t.Parallel()
	type request struct{ Path, Key, Auth, Type, Prefer, Body string }
	var got []request
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || !json.Valid(body) {
			t.Errorf("got %s, %v", body, err)
		}
		got = append(got, request{r.Method + " " + r.URL.Path, r.Header.Get("Idempotency-Key"), r.Header.Get("Authorization"),
			r.Header.Get("Content-Type"), r.Header.Get("Prefer"), string(body)})
		w.WriteHeader(202)
	}))
	t.Cleanup(s.Close)
	l := newLoader("secret")
	t.Cleanup(l.conns.closeAll)
	to := &target{name: "it", base: s.URL + "/below", typ: "t"}
	if _, err := l.post(t.Context(), to, l.token(12345), "12345", `, "send_at": "x"`, "Prefer", "wait=10"); err != nil {
		t.Fatal(err)
	}
	if _, err := l.post(t.Context(), to, l.token(6), "6", ""); err != nil {
		t.Fatal(err)
	}
	want := func(n int, recipient, prefer, more string) request {
		return request{"POST /below/v1/notifications", "bench/" + l.token(n)[:32], "Bearer secret", "application/json", prefer, fmt.Sprintf(
			`{"type": "t", "recipient": "u_%s", "to": {"apns": [{"token": "%s"}]}, "data": {"n": "%d"}%s}`, recipient, l.token(n), n, more)}
	}
	if diff := cmp.Diff([]request{want(12345, "2345", "wait=10", `, "send_at": "x"`), want(6, "6", "", "")}, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if n := l.probeIndex(l.token(0)); n != -1 {
		t.Errorf("an unused token has index %d", n)
	}
}

// Cancellation unblocks requests that are waiting for a response.
func TestLoader_Cancel(t *testing.T) {
	t.Parallel()
	arrived, free := make(chan struct{}, 8), make(chan struct{})
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		arrived <- struct{}{}
		<-free
	}))
	t.Cleanup(s.Close)
	t.Cleanup(func() { close(free) })
	l := newLoader("")
	ctx, cancel := context.WithCancelCause(t.Context())
	enough := errors.New("enough")
	go func() {
		<-arrived
		cancel(enough)
	}()
	to := &target{name: "it", base: s.URL, typ: "t"}
	_, err := l.runClosedLoop(ctx, 4, func() bool { return true }, func(ctx context.Context) error { return l.send(ctx, to, time.Now()) })
	if !errors.Is(err, enough) {
		t.Errorf("got %v, want the cancellation cause", err)
	}
	if err := l.send(t.Context(), to, time.Now()); !errors.Is(err, errStopped) {
		t.Errorf("got %v afterwards, want %v", err, errStopped)
	}
}
