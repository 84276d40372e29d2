package crash

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// sharedHost is a webhook receiver whose path /broken returns 500 until it is repaired.
type sharedHost struct {
	mu       sync.Mutex
	repaired bool
	// requests counts the requests for each body.
	requests map[string]int
	lost     int
}

func (h *sharedHost) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.requests[string(body)]++
	if r.URL.Path == "/broken" && !h.repaired {
		h.lost++
		w.WriteHeader(http.StatusInternalServerError)
	}
}

func (h *sharedHost) repair() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.repaired = true
}

// Three nodes keep a broken URL's claim_first webhooks until its repair, although a healthy URL shares its host. A route
// falls back from that URL in the meantime.
func TestNodes_BrokenURL(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	const (
		nodes, events, routed = 3, 90, 15
		// probesPerNode allows for the probes of two minutes.
		probesPerNode = 3
		secret        = "s3cr3t"
		broken        = "/broken?token=" + secret
		common        = "order: claim_first\ndata: {text: {required: true}}\nexpires_after: 1h\n"
	)
	host := &sharedHost{requests: map[string]int{}}
	receiver := httptest.NewServer(host)
	defer receiver.Close()
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{
		"event":  common + "channels: [{channel: webhook, template: note}]\n",
		"routed": common + "route: first\nchannels: [{channel: webhook, template: note, give_up_after: 2s}, {channel: email, template: note}]\n",
	})
	database := e2e.LedgerDatabase(t)
	c := e2e.NewCluster(t, testkit.Binary(t), dir, nodes, database, database, servertest.NewRedis(t).URL())

	total := 0
	send := func(node int, typ, path string) string {
		total++
		m := e2e.MessageTo(sim, typ, "webhook", total)
		m.To["webhook"][0]["url"] = receiver.URL + path
		m.Data = map[string]string{"text": fmt.Sprint(total)}
		if typ == "routed" {
			maps.Copy(m.To, e2e.AddressesFor(sim, "email", total))
		}
		return c.Nodes[node%nodes].MustSend(m, false)
	}
	for i := range events {
		send(i, "event", broken)
		if n := c.Nodes[0].AwaitFinished([]string{send(i, "event", "/healthy")})[0]; n.State != notifier.StateSent {
			t.Errorf("a webhook to the healthy URL is %s", n.State)
		}
	}
	var routes []string
	for i := range routed {
		routes = append(routes, send(i, "routed", broken))
	}
	c.Nodes[0].AwaitFinished(routes)
	host.repair()
	c.AwaitAllFinished()
	c.CheckLedger()

	host.mu.Lock()
	defer host.mu.Unlock()
	emails := e2e.CountEffects(sim.Effects())
	t.Logf("%d of %d messages to the broken URL were lost, and %d of %d routes fell back", host.lost, events+routed, emails, routed)
	if limit := nodes * (channels.DefaultBreakerAfter + probesPerNode); host.lost > limit {
		t.Errorf("want at most %d lost", limit)
	}
	if emails < routed-nodes {
		t.Error("want a fallback for every route that was not a probe")
	}
	if got := len(host.requests) + emails; got != total {
		t.Errorf("got %d webhooks and emails, want one for each of %d notifications", got, total)
	}
	for body, n := range host.requests {
		if n > 1 {
			t.Errorf("%s was sent %d times", body, n)
		}
	}
	var logs strings.Builder
	for _, node := range c.Nodes {
		logs.WriteString(node.ReadLog())
	}
	if log := logs.String(); !strings.Contains(log, "circuit breaker for a URL opened") || strings.Contains(log, secret) {
		t.Errorf("want the logs to report the breaker without its URL:\n%s", log)
	}
}
