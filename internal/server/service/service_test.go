package service_test

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
)

// newProject returns a project that sends the type "note" by webhook. It listens on the address
// http, and on any port for gRPC.
func newProject(t *testing.T, http string) *config.Project {
	t.Helper()
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		config.FileName: {Data: []byte(`
listen: {http: "` + http + `", grpc: "127.0.0.1:0"}
channels:
  webhook:
    out: {secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwTESTTESTTEST]}, allow_private: true}
`)},
		"policies/note.yaml":          {Data: []byte("order: claim_first\nchannels: [{channel: webhook}]\ndata: {text: {required: true}}\n")},
		"templates/note/webhook.yaml": {Data: []byte("body: {text: \"{{.text}}\"}\n")},
	})
	if err != nil {
		t.Fatal(err)
	}
	p, err := config.Load(config.Sources{File: filepath.Join(dir, config.FileName), Required: true}, os.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Unusable(); err != nil {
		t.Fatal(err)
	}
	return p
}

func openService(t *testing.T, p *config.Project) *service.Service {
	t.Helper()
	s, err := service.Open(t.Context(), p, service.Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// runService starts a service and waits until it is ready. stop returns after it has drained.
func runService(t *testing.T, s *service.Service) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- s.Run(ctx, func() { close(ready) }) }()
	select {
	case <-ready:
	case err := <-ended:
		t.Fatalf("the service ended before it was ready: %v", err)
	}
	return func() {
		t.Helper()
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("run: %v", err)
		}
	}
}

// Close releases the ports and the ledger, so that one process can open a project again.
func TestService_OpenRunClose(t *testing.T) {
	t.Parallel()
	received := make(chan string, 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		received <- string(body)
	}))
	defer receiver.Close()
	p := newProject(t, "127.0.0.1:0")
	s := openService(t, p)
	stop := runService(t, s)

	if state := sendWebhook(t, s.URL(), receiver.URL); state != notifier.StateSent {
		t.Errorf("got the state %s, want sent", state)
	}
	if body := <-received; !strings.Contains(body, "hello") {
		t.Errorf("the receiver was sent %s, want the text", body)
	}
	stop()
	if err := s.Close(); err != nil {
		t.Errorf("close: %v", err)
	}
	for _, addr := range []string{strings.TrimPrefix(s.URL(), "http://"), s.GRPCAddr()} {
		if c, err := net.Dial("tcp", addr); err == nil {
			_ = c.Close()
			t.Errorf("%s is still listened on", addr)
		}
	}

	// Open would fail if the ledger were still locked.
	again := openService(t, p)
	runService(t, again)()
	if err := again.Close(); err != nil {
		t.Errorf("close it again: %v", err)
	}
}

// sendWebhook sends a notification and returns its final state. headers holds names and values.
func sendWebhook(t *testing.T, server, to string, headers ...string) notifier.State {
	t.Helper()
	req, err := http.NewRequest(http.MethodPost, server+"/v1/notifications",
		strings.NewReader(`{"type": "note", "recipient": "u_1", "to": {"webhook": [{"url": "`+to+`"}]}, "data": {"text": "hello"}}`))
	if err != nil {
		t.Fatal(err)
	}
	req.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {"a"}, "Prefer": {"wait=60"}}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	var n notifier.Notification
	if err := json.NewDecoder(res.Body).Decode(&n); err != nil {
		t.Fatalf("%s: %v", res.Status, err)
	}
	return n.State
}

// The dashboard and metrics are served with the API, unless listen.admin is set.
func TestService_Admin(t *testing.T) {
	t.Parallel()
	status := func(url string) int {
		res, err := http.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		_ = res.Body.Close()
		return res.StatusCode
	}
	for _, admin := range []string{"", "127.0.0.1:0"} {
		p := newProject(t, "127.0.0.1:0")
		p.Listen.Admin = admin
		s := openService(t, p)
		stop := runService(t, s)
		if apart := s.AdminURL() != s.URL(); apart != (admin != "") {
			t.Errorf("admin %q: got %s and %s", admin, s.URL(), s.AdminURL())
		}
		here := map[bool]int{true: http.StatusOK, false: http.StatusNotFound}
		for path, want := range map[string]int{"/healthz": 200, "/v1/notifications": 200, "/": here[admin == ""], "/metrics": here[admin == ""], "/nothing": 404} {
			if got := status(s.URL() + path); got != want {
				t.Errorf("admin %q: %s: got %d, want %d", admin, path, got, want)
			}
		}
		for path, want := range map[string]int{"/": 200, "/metrics": 200, "/v1/notifications": here[admin == ""], "/healthz": here[admin == ""]} {
			if got := status(s.AdminURL() + path); got != want {
				t.Errorf("admin %q: %s there: got %d, want %d", admin, path, got, want)
			}
		}
		stop()
		if err := s.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	}
}

// A failed Open releases the resources that it had opened.
func TestOpen_PortTaken(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	p := newProject(t, taken.Addr().String())
	_, err = service.Open(t.Context(), p, service.Options{Log: slog.New(slog.DiscardHandler)})
	if err == nil || !strings.Contains(err.Error(), "stop the other process, or set another listen.http in notifier.yaml") {
		t.Errorf("got %v, want what to do about the port", err)
	}
	p.Listen.HTTP = "127.0.0.1:0"
	if err := openService(t, p).Close(); err != nil {
		t.Errorf("close: %v", err)
	}
}
