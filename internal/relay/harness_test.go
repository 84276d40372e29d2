package relay

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestMain(m *testing.M) {
	// Raise the parallelism, because the tests spend most of their time waiting for retries.
	if err := flag.Set("test.parallel", "16"); err != nil {
		panic(err)
	}
	servertest.Main(m)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// stubServer accepts every batch item unless a test sets an error for its key.
type stubServer struct {
	t   *testing.T
	url string

	mu                 sync.Mutex
	problems           map[string]string
	attempts, accepted map[string]int
}

const (
	// wholeRequest is a special key for setError: its error fails the whole request with 401.
	wholeRequest = "*"
	// blockedPrefix marks an idempotency key whose request a simulated firewall blocks. The rest of the
	// key is the status of the response. Without a status, the connection is dropped.
	blockedPrefix = "blocked-"
)

func newUnstartedStubServer(t *testing.T) *stubServer {
	return &stubServer{t: t, problems: map[string]string{}, attempts: map[string]int{}, accepted: map[string]int{}}
}

func newStubServer(t *testing.T) *stubServer {
	s := newUnstartedStubServer(t)
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

func (s *stubServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/v1/types" {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"types":[{"type":"code","priority":"high"},{"type":"code.digest","priority":"bulk"}]}`)
		return
	}
	var batch struct {
		Notifications []struct{ Key string }
	}
	_ = json.NewDecoder(r.Body).Decode(&batch) // a relay that stops aborts its request
	s.mu.Lock()
	defer s.mu.Unlock()
	s.attempts[wholeRequest]++
	if code := s.problems[wholeRequest]; code != "" {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprintf(w, `{"code":%q}`, code)
		return
	}
	const stored = `{"id":"ntf_06h2vpm4j1o01719i8kufcr8u0"}`
	w.Header().Set("Content-Type", "application/json")
	for _, n := range batch.Notifications {
		if status, ok := strings.CutPrefix(n.Key, blockedPrefix); ok {
			code, err := strconv.Atoi(status)
			if err != nil {
				panic(http.ErrAbortHandler)
			}
			http.Error(w, "Request blocked", code)
			return
		}
	}
	var results []string
	for _, n := range batch.Notifications {
		s.attempts[n.Key]++
		switch problem := s.problems[n.Key]; {
		case strings.HasPrefix(problem, "{"):
			results = append(results, `{"error":`+problem+`}`)
		case problem != "":
			results = append(results, fmt.Sprintf(`{"error":{"status":400,"code":%q,"detail":"a\r\nb\u0000"}}`, problem))
		default:
			s.accepted[n.Key]++
			results = append(results, stored)
		}
	}
	fmt.Fprintf(w, `{"results":[%s]}`, strings.Join(results, ","))
}

// setError sets the error code or problem document for a key. An empty one clears it.
func (s *stubServer) setError(key, code string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.problems[key] = code
}

func (s *stubServer) countAttempts(key string) (attempts, accepted int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.attempts[key], s.accepted[key]
}

func (s *stubServer) awaitAccepted(keys ...string) {
	s.t.Helper()
	for _, key := range keys {
		testkit.Eventually(s.t, key+" is accepted", func() bool { _, n := s.countAttempts(key); return n > 0 })
	}
}

func (s *stubServer) awaitAttempts(key string, want int) {
	s.t.Helper()
	testkit.Eventually(s.t, key+" is attempted", func() bool { n, _ := s.countAttempts(key); return n >= want })
}

func (s *stubServer) wantNoAttempt(key string) {
	s.t.Helper()
	if n, _ := s.countAttempts(key); n > 0 {
		s.t.Errorf("%s was forwarded", key)
	}
}

// newRelay returns a relay to the stub server. The caller closes its source.
func (s *stubServer) newRelay(url string) *Relay {
	s.t.Helper()
	// Discard the log, because a broker's callbacks may log after the test has ended.
	source, err := Open(s.t.Context(), url, discardLogger())
	check(s.t, err)
	c, err := client.New(client.Config{URL: s.url, Retry: func(error, time.Duration) bool { return false }})
	check(s.t, err)
	return New(source, c, Config{MaxAge: time.Hour}, slog.New(slog.NewTextHandler(s.t.Output(), nil)))
}

// startRelay runs a relay until stop is called or the test ends.
func (s *stubServer) startRelay(url string) (source Source, stop func()) {
	s.t.Helper()
	r := s.newRelay(url)
	return r.source, runRelay(s.t, r)
}

func runRelay(t *testing.T, r *Relay) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { r.Run(ctx) })
	stop = sync.OnceFunc(func() { cancel(); running.Wait(); r.source.Close() })
	t.Cleanup(stop)
	return stop
}

func get(r *Relay, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w
}

func awaitNoLag(t *testing.T, source Source) {
	t.Helper()
	testkit.Eventually(t, "the lag is zero", func() bool { n, err := source.countLag(t.Context()); return err == nil && n == 0 })
}

func wantNonzeroLag(t *testing.T, source Source) {
	t.Helper()
	if n, err := source.countLag(t.Context()); err != nil || n == 0 {
		t.Errorf("got lag %d, %v; want unacknowledged records", n, err)
	}
}

func wantOpenError(t *testing.T, url, want string) {
	t.Helper()
	source, err := Open(t.Context(), url, discardLogger())
	if err == nil {
		source.Close()
	}
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter") {
		t.Errorf("Open(%s): got %v, want an error with %q and no password", url, err, want)
	}
}

func bodyWithKey(key string) string { return fmt.Sprintf(`{"key":%q}`, key) }

func discardLogger() *slog.Logger { return slog.New(slog.DiscardHandler) }
