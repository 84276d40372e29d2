package dashboard_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/tools/initial"
)

// apiKey has all scopes that the dashboard uses.
const apiKey = "key-of-on-call"

// server is an in-process service with simulated providers.
type server struct {
	url       string
	providers *simulate.Server
}

// startServer runs a service with two types: note is at-most-once, and alert is at-least-once
// with a single attempt.
func startServer(t *testing.T) *server {
	t.Helper()
	dir := t.TempDir()
	providers, text := startSimulator(t, dir)
	body := "body: {text: \"{{.text}}\"}\n"
	common := "channels: [{channel: webhook}]\ndata: {text: {required: true}}\nexpires_after: 1h\n"
	return &server{runService(t, loadProject(t, dir, config.FileName, fstest.MapFS{
		config.FileName:               {Data: []byte(text + "\ntenants: {default: {events: {}}}\napi_keys:\n" + apiKeyConfigLine("on-call", apiKey, "send, read, operate"))},
		"policies/note.yaml":          {Data: []byte("order: claim_first\n" + common)},
		"policies/alert.yaml":         {Data: []byte("order: send_first\nretry: {max_attempts: 1, max_unknown: 2}\n" + common)},
		"templates/note/webhook.yaml": {Data: []byte(body)}, "templates/alert/webhook.yaml": {Data: []byte(body)},
	})), providers}
}

// startSimulator starts simulated providers and returns a configuration that uses them.
func startSimulator(t *testing.T, dir string) (*simulate.Server, string) {
	t.Helper()
	providers, err := simulate.Start(simulate.Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = providers.Close() })
	host := func(url string) string { _, after, _ := strings.Cut(url, "://"); return after }
	file, err := initial.SimulatedConfiguration(dir, initial.Addresses{APNs: host(providers.APNsURL()), FCM: host(providers.FCMURL()),
		SMTP: providers.SMTPAddr(), HTTP: host(providers.HTTPURL())})
	if err != nil {
		t.Fatal(err)
	}
	return providers, strings.NewReplacer(initial.HTTPAddress+`", grpc`, `127.0.0.1:0", grpc`, initial.GRPCAddress, "127.0.0.1:0").Replace(string(file))
}

// apiKeyConfigLine returns an entry of api_keys.
func apiKeyConfigLine(name, secret, scopes string) string {
	sum := sha256.Sum256([]byte(secret))
	return "  - {name: " + name + ", tenant: default, scopes: [" + scopes + "], sha256: " + hex.EncodeToString(sum[:]) + "}\n"
}

// loadProject writes a project's files and loads its configuration.
func loadProject(t *testing.T, dir, name string, files fstest.MapFS) *config.Project {
	t.Helper()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	p, err := config.Load(config.Sources{File: filepath.Join(dir, name), Required: true}, os.Getenv)
	if err == nil {
		err = p.Unusable()
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func runService(t *testing.T, p *config.Project) string {
	t.Helper()
	return startService(t, p, service.Options{}).url
}

// running is a service that stops at the end of the test.
type running struct {
	url string
	// stop begins the shutdown. end also waits for it.
	stop, end func()
	service   *service.Service
}

func startService(t *testing.T, p *config.Project, o service.Options) *running {
	t.Helper()
	o.Log = slog.New(slog.DiscardHandler)
	s, err := service.Open(t.Context(), p, o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- s.Run(ctx, func() { close(ready) }) }()
	end := sync.OnceFunc(func() {
		stop()
		if err := <-ended; err != nil {
			t.Errorf("run: %v", err)
		}
		if err := s.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	t.Cleanup(end)
	select {
	case <-ready:
	case err := <-ended:
		ended <- nil
		t.Fatalf("the service ended before it was ready: %v", err)
	}
	return &running{s.URL(), stop, end, s}
}

// send submits a webhook notification without waiting for its outcome.
func (s *server) send(t *testing.T, typ, key, path string) {
	t.Helper()
	body := `{"type": "` + typ + `", "recipient": "u_1", "to": {"webhook": [{"url": "` + s.providers.HTTPURL() + path + `"}]}, "data": {"text": "hello"}}`
	r, err := http.NewRequest(http.MethodPost, s.url+"/v1/notifications", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {key}, "Authorization": {"Bearer " + apiKey}}
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close()
	if res.StatusCode != http.StatusAccepted {
		t.Fatalf("got %s", res.Status)
	}
}
