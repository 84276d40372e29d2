//go:build measure

package service

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const (
	// fewRows is the size of the baseline ledger.
	fewRows = 1000
	// acceptEvery is the interval between the notifications that each service accepts during the measurement.
	acceptEvery = 20 * time.Millisecond
	// Each page is loaded rounds times, at the interval of the automatic refresh.
	rounds    = 15
	pageEvery = 4 * time.Second
	// maxRatio limits how much slower a page may be over the large ledger.
	maxRatio = 2.0
)

var manyRows = flag.Int("rows", 1_000_000, "notifications in the large ledger of TestMeasureDashboard")

const cachedPages = 6

// pagePaths returns the pages to measure. The first cachedPages of them use cached counts.
func (m *measured) pagePaths(t *testing.T) []string {
	groups, err := m.ops.Unresolved(t.Context(), calls.DefaultTenant)
	if err != nil {
		t.Fatal(err)
	}
	g := slices.MaxFunc(groups, func(a, b ledger.UnresolvedGroup) int { return int(a.Count - b.Count) })
	group := url.Values{"type": {g.Type}, "channel": {string(g.Channel)}, "account": {g.Account}, "state": {string(g.State)},
		"reason": {string(g.Reason)}, "hour": {g.Hour.Format(time.RFC3339)}}
	some := m.rows * 2 / 3
	return []string{
		"/attention", "/?range=15m", "/?range=1h", "/?range=6h", "/?range=24h", "/?range=7d",
		"/attention?group=" + url.QueryEscape(group.Encode()), "/fanouts", "/fanouts?id=" + m.fanout, "/notifications?fanout=" + m.fanout,
		"/suppressions", "/suppressions?recipient=blocked_7", "/pauses", "/policies?type=note",
		fmt.Sprintf("/notifications?address=https://example.com/u_%d", some),
		"/notifications", fmt.Sprintf("/notifications?q=u_%d", some), fmt.Sprintf("/notifications?q=filled-%d", some), "/notifications?q=nobody", "/notifications?q=nobody@example.com",
		"/notifications?type=note_3", "/notifications?type=digest", "/notifications?state=sent", "/notifications?state=unknown", "/notifications?state=rejected", "/notifications?state=delivered", "/notifications?state=pending",
		"/notifications?reason=attempts_used&within=30d", "/notifications?channel=webhook&state=dead", "/notifications?type=note_7&state=unknown&reason=time_out&within=7d",
	}
}

// Page load time does not grow with the ledger. The two ledgers are measured alternately, so
// that other load on the machine affects both.
func TestMeasureDashboard_SQLite(t *testing.T) {
	var sides [2]*measured
	for i, rows := range []int{fewRows, *manyRows} {
		p := measuredProject(t, "")
		measuredService(t, p, 0).end()
		fillSQLite(t, p.LedgerFile, rows)
		sides[i] = measuredService(t, p, rows)
	}
	compareLoadTimes(t, sides[0], sides[1])
}

func TestMeasureDashboard_Postgres(t *testing.T) {
	server := servertest.NewPostgres(t, "max_wal_size=8GB", "checkpoint_timeout=30min", "shared_buffers=1GB")
	redis := servertest.NewRedis(t)
	var sides [2]*measured
	for i, rows := range []int{fewRows, *manyRows} {
		url := server.Database(t)
		if _, err := postgres.Migrate(t.Context(), url); err != nil {
			t.Fatal(err)
		}
		p := measuredProject(t, "ledger: "+url+"\nclaims: "+redis.URL()+"\n")
		measuredService(t, p, 0).end()
		fillPostgres(t, url, rows)
		sides[i] = measuredService(t, p, rows)
	}
	compareLoadTimes(t, sides[0], sides[1])
}

// compareLoadTimes checks each page's ratio of median load times.
func compareLoadTimes(t *testing.T, few, many *measured) {
	t.Helper()
	defer few.end()
	defer many.end()
	stop := make(chan struct{})
	var accepting sync.WaitGroup
	defer accepting.Wait()
	defer close(stop)
	for _, side := range []*measured{few, many} {
		accepting.Go(func() { side.acceptUntil(t, stop) })
	}
	small, large := few.pagePaths(t), many.pagePaths(t)
	for i := range cachedPages {
		t.Logf("%-70.70s %7.2f ms over %d, %7.2f ms over %d, with a cold cache", large[i], few.timePage(t, small[i]), few.rows, many.timePage(t, large[i]), many.rows)
	}
	took := make([][2][]float64, len(small))
	next := time.NewTicker(pageEvery)
	defer next.Stop()
	for round := range rounds {
		<-next.C
		for i := range small {
			for turn := range 2 {
				if i <= cachedPages {
					// The previous load refreshes its cache in the background, which would slow down this one.
					time.Sleep(100 * time.Millisecond)
				}
				if (turn+round)%2 == 0 {
					took[i][0] = append(took[i][0], few.timePage(t, small[i]))
				} else {
					took[i][1] = append(took[i][1], many.timePage(t, large[i]))
				}
			}
		}
	}
	for i, page := range large {
		before, after := median(took[i][0]), median(took[i][1])
		t.Logf("%-70.70s %7.2f ms over %d, %7.2f ms over %d: %.2f times", page, before, few.rows, after, many.rows, after/before)
		if after > maxRatio*before {
			t.Errorf("%s takes %.1f times as long over %d notifications, want at most %.0f", page, after/before, many.rows, maxRatio)
		}
	}
}

func median(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }

// measured is a running service whose ledger started with rows notifications.
type measured struct {
	*Service
	pages    *dashboard.Dashboard
	rows     int
	fanout   string
	receiver *httptest.Server
	end      func()
}

func measuredProject(t *testing.T, stores string) *config.Project {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{
		config.FileName: {Data: []byte(stores + `
listen: {http: "127.0.0.1:0"}
channels:
  webhook:
    out: {secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwTESTTESTTEST]}, allow_private: true}
`)},
		"policies/note.yaml":          {Data: []byte("order: send_first\nexpires_after: 1h\nchannels: [{channel: webhook}]\ndata: {text: {required: true}}\n")},
		"templates/note/webhook.yaml": {Data: []byte("body: {text: \"{{.text}}\"}\n")},
	}); err != nil {
		t.Fatal(err)
	}
	p, err := config.Load(config.Sources{File: filepath.Join(dir, config.FileName), Required: true}, os.Getenv)
	if err == nil {
		err = p.Unusable()
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// measuredService starts a service and sends one notification.
func measuredService(t *testing.T, p *config.Project, rows int) *measured {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	s, err := Open(t.Context(), p, Options{Log: log})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- s.Run(ctx, func() { close(ready) }) }()
	b := &apis{ops: s.ops, accepter: s.engine, limits: calls.NewLimits(), health: s.health, events: s.events,
		sessions: s.stores.ledger, metrics: prometheus.NewRegistry(), secret: s.stores.ledger.LinkSecret(), log: log}
	service := calls.NewService(b.apiConfig(p.Settings, calls.NewKeyring(nil), nil).Config)
	m := &measured{Service: s, pages: b.newDashboard(service, p.Settings), rows: rows,
		receiver: httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })),
		end: sync.OnceFunc(func() {
			stop()
			if err := <-ended; err != nil {
				t.Errorf("run: %v", err)
			}
			if err := s.Close(); err != nil {
				t.Errorf("close: %v", err)
			}
		})}
	t.Cleanup(func() {
		m.end()
		m.receiver.Close()
	})
	select {
	case <-ready:
	case err := <-ended:
		ended <- nil
		t.Fatalf("the service ended before it was ready: %v", err)
	}
	m.send(t, "first")
	if rows > 0 {
		m.addFanoutAndSuppressions(t, service)
	}
	return m
}

// addFanoutAndSuppressions adds a fan-out and suppressions of the same size to either ledger, because the time to
// count a fan-out depends on its size.
func (m *measured) addFanoutAndSuppressions(t *testing.T, service *calls.Service) {
	const size = 100
	who, err := service.Ring.Authenticate(nil, "localhost")
	if err != nil {
		t.Fatal(err)
	}
	m.fanout, _, err = service.SendFanout(t.Context(), who, &calls.FanoutCall{
		Shared: notifier.Request{Key: "launch", Type: "note", Data: map[string]any{"text": "hello"}}, Count: size,
		Decode: func(i int) calls.Item {
			return calls.Item{Request: notifier.Request{Recipient: fmt.Sprint("member_", i),
				To: map[notifier.Channel][]notifier.Address{notifier.ChannelWebhook: {{Value: m.receiver.URL}}}}}
		}})
	for i := 0; i < size && err == nil; i++ {
		_, err = service.Suppress(t.Context(), who, notifier.Suppression{Recipient: fmt.Sprint("blocked_", i)})
	}
	if err != nil || m.fanout == "" {
		t.Fatalf("got fan-out %q, error %v", m.fanout, err)
	}
}

func (m *measured) acceptUntil(t *testing.T, stop <-chan struct{}) {
	tick := time.NewTicker(acceptEvery)
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-tick.C:
			m.send(t, fmt.Sprint("meanwhile-", n))
		case <-stop:
			return
		}
	}
}

func (m *measured) send(t *testing.T, key string) {
	if _, err := m.engine.Accept(context.Background(), notifier.Request{Tenant: calls.DefaultTenant, Key: key, Type: "note", Recipient: "r_" + key,
		To: map[notifier.Channel][]notifier.Address{notifier.ChannelWebhook: {{Value: m.receiver.URL}}}, Data: map[string]any{"text": "hello"}}); err != nil {
		t.Errorf("accept: %v", err)
	}
}

// timePage returns the milliseconds to load a page, including redirects.
func (m *measured) timePage(t *testing.T, path string) float64 {
	t.Helper()
	began := time.Now()
	for {
		w := httptest.NewRecorder()
		m.pages.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost"+path, nil))
		if w.Code == http.StatusSeeOther {
			path = strings.TrimPrefix(w.Header().Get("Location"), ".")
			continue
		}
		took := time.Since(began).Seconds() * 1000
		if w.Code != http.StatusOK {
			t.Fatalf("%s: got status %d: %s", path, w.Code, w.Body)
		}
		return took
	}
}
