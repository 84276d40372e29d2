package crash

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// webhookGateway serves many hosts, and returns 503 for all of them until it recovers.
type webhookGateway struct {
	mu        sync.Mutex
	recovered bool
	// statuses lists the responses to each path.
	statuses map[string][]int
}

func (g *webhookGateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	status := http.StatusServiceUnavailable
	if g.recovered {
		status = http.StatusOK
	}
	g.statuses[r.URL.Path] = append(g.statuses[r.URL.Path], status)
	w.WriteHeader(status)
}

// testGatewayOutage sends claim_first webhooks through a gateway that returns 503 for every host, with the default circuit
// breaker. There are so many hosts that their own breakers would not stop the loss.
func testGatewayOutage(t *testing.T, bin string) {
	// The outages page's bound per node is max_in_flight + maxLosses + one per probe.
	const maxLosses, probe = 100, 10 * time.Second
	size, hosts := outageParameters(), make([]string, e2e.ByScale(100, 1000))
	messages := min(max(size.orders, 4*len(hosts)), 10*len(hosts))
	gateway := &webhookGateway{statuses: map[string][]int{}}
	for i := range hosts {
		host := httptest.NewServer(gateway)
		t.Cleanup(host.Close)
		hosts[i] = host.URL
	}
	dir := e2e.WriteInstallation(t, e2e.StartProviders(t), size.inFlight, map[string]string{
		"claim": "order: claim_first\nchannels: [{channel: webhook, template: note}]\ndata: {text: {required: true}}\nexpires_after: 2h\n",
	})
	database := e2e.LedgerDatabase(t)
	c := e2e.NewCluster(t, bin, dir, outageNodes, database, database, servertest.SharedRedis(t).URL())

	began := time.Now()
	var ids []string
	for first := 0; first < messages; first += 50 {
		m := e2e.Message{Key: fmt.Sprint("event-", first), Type: "claim", Recipient: "u_1", To: map[string][]map[string]string{}, Data: map[string]string{"text": "hello"}}
		for i := first; i < first+50; i++ {
			m.To["webhook"] = append(m.To["webhook"], map[string]string{"url": fmt.Sprintf("%s/%d", hosts[i%len(hosts)], i)})
		}
		ids = append(ids, c.Nodes[len(ids)%len(c.Nodes)].MustSend(m, false))
	}
	for _, s := range c.Nodes {
		testkit.Eventually(t, "a node reports the account as degraded", func() bool {
			parts, _ := s.ReadDegradedComponents()
			return slices.Contains(parts, "account:webhook.out")
		})
	}
	<-time.After(time.Until(began.Add(2 * size.lasts)))
	gateway.mu.Lock()
	gateway.recovered = true
	gateway.mu.Unlock()
	lasted := time.Since(began)
	c.AwaitAllFinished()

	states := map[notifier.State]int{}
	for _, n := range c.ReadNotifications(ids) {
		for _, d := range n.Deliveries {
			states[d.State]++
		}
	}
	gateway.mu.Lock()
	defer gateway.mu.Unlock()
	lost := 0
	for path, statuses := range gateway.statuses {
		if len(statuses) > 1 {
			t.Errorf("%s got the responses %v, want one request", path, statuses)
		}
		if statuses[0] != http.StatusOK {
			lost++
		}
	}
	bound := outageNodes * (size.inFlight + maxLosses + int(lasted/probe))
	t.Logf("lost %d of %d in %v on %d nodes, at most %d", lost, len(gateway.statuses), lasted.Round(time.Second), outageNodes, bound)
	if lost > bound || states[notifier.StateUnknown] != lost || states[notifier.StateSent] != 50*len(ids)-lost {
		t.Errorf("got %v, want the lost ones within the bound and unknown, and all others sent", states)
	}
}
