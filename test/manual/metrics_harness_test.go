package manual

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// metricSet maps a server's metrics to their labels, including those that Prometheus adds.
type metricSet struct {
	all map[string]nameSet
	// atStart holds the metrics that have a value before any traffic.
	atStart nameSet
}

// serveInProcess runs the configuration in dir inside the test process, until the test ends.
func serveInProcess(t *testing.T, dir string) *e2e.Server {
	t.Helper()
	p, err := config.Load(config.Sources{File: filepath.Join(dir, e2e.ConfigName), Required: true}, func(string) string { return "127.0.0.1:0" })
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Unusable(); err != nil {
		t.Fatal(err)
	}
	s, err := service.Open(t.Context(), p, service.Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- s.Run(ctx, func() { close(ready) }) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("run the service: %v", err)
		}
		if err := s.Close(); err != nil {
			t.Errorf("close the service: %v", err)
		}
	})
	select {
	case <-ready:
	case err := <-ended:
		ended <- nil
		t.Fatalf("the service ended before it was ready: %v", err)
	}
	return &e2e.Server{T: t, Base: s.URL()}
}

// collectMetrics scrapes a server before and after a send and its replay. It adds a relay's metrics, and the
// registered vectors, because /metrics omits those without samples.
func collectMetrics(t *testing.T) metricSet {
	t.Helper()
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{
		"note":   e2e.QuickPolicy(notifier.OrderSendFirst, 5),
		"digest": e2e.QuickPolicy(notifier.OrderSendFirst, 0) + "caps: [{name: total, scope: tenant, limit: 5, window: 1h}]\n",
	})
	limits, err := os.OpenFile(filepath.Join(dir, e2e.ConfigName), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer limits.Close()
	if _, err := limits.WriteString("tenants: {default: {max_per_second: 1000, events: " + e2e.EventWebhookYAML(sim.HTTPURL()+"/events", sim) + "}}\n"); err != nil {
		t.Fatal(err)
	}
	s := serveInProcess(t, dir)
	m := metricSet{all: map[string]nameSet{}, atStart: nameSet{}}
	for name, labels := range registeredMetrics(t).labels {
		m.all[name] = setOf(labels...)
	}
	scrapeLabels(s, m.all)
	for name := range scrapeLabels(s, map[string]nameSet{}) {
		m.atStart[name] = true
	}
	for range 2 {
		id, err := s.Send(e2e.Message{Key: "a", Type: "note", Recipient: "u", To: e2e.AddressesFor(sim, "apns", 1), Data: map[string]string{"text": "hello"}})
		if err != nil {
			t.Fatal(err)
		}
		s.AwaitFinished([]string{id})
	}
	scrapeLabels(s, m.all)
	scrapeLabels(&e2e.Server{T: t, Base: e2e.LaunchRelay(t, relaytest.NewKafka(t, nil).URL(), s.URL()).URL}, m.all)
	m.all["up"] = nameSet{}
	m.all["notifier_certificate_expiry_timestamp_seconds"] = nameSet{} // requires TLS; see TestServe_ReportsExpiringCertificate
	for _, labels := range m.all {
		labels["job"], labels["instance"] = true, true
	}
	m.all["ALERTS"] = setOf("alertname", "alertstate", "severity", "job", "channel", "account")
	return m
}

// scrapeLabels adds the metrics and labels that /metrics currently has to all, and returns all.
func scrapeLabels(s *e2e.Server, all map[string]nameSet) map[string]nameSet {
	s.T.Helper()
	for line := range strings.Lines(s.Metrics()) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		series, err := parser.NewParser(parser.Options{}).ParseMetric(line[:strings.LastIndexByte(line, ' ')])
		if err != nil {
			s.T.Fatalf("%s: %v", line, err)
		}
		labels := series.Map()
		name := labels["__name__"]
		delete(labels, "__name__")
		if all[name] == nil {
			all[name] = nameSet{}
		}
		for label := range labels { // empty labels are omitted
			all[name][label] = true
		}
	}
	return all
}
