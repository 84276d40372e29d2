package service_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/redisscript"
)

// Every metric that this package registers changes when its event occurs. Package delivery tests the metrics of the
// engine and the APIs.
func TestMetrics_EachMoves(t *testing.T) {
	t.Parallel()
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer receiver.Close()
	p := newProject(t, "127.0.0.1:0")
	p.Tenants = map[string]config.Tenant{"default": {MaxPerSecond: new(0.01)}}
	s := openService(t, p)
	stop := runService(t, s)
	defer func() {
		stop()
		if err := s.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	}()

	began := scrapeMetrics(t, s)
	if began["notifier_ready"] != 1 {
		t.Errorf("notifier_ready is %v, want 1", began["notifier_ready"])
	}
	if began["notifier_build_info"] != 1 {
		t.Errorf("notifier_build_info is %v, want 1", began["notifier_build_info"])
	}
	delete(began, "notifier_build_info")                    // constant
	delete(began, "notifier_ready")                         // covered by TestNodes_ReadinessFollowsTheLedger in test/crash
	delete(began, "notifier_config_last_reload_successful") // see TestReload_FailureIsReported in test/features
	delete(began, "notifier_config_restart_required")       // see TestReload_RestartRequiredIsReported in test/features
	delete(began, "notifier_log_lines_dropped_total")       // see TestLog_ReaderStalls in test/features
	delete(began, "notifier_log_failing")                   // likewise
	delete(began, "notifier_type_failing")                  // see TestFailingType_WhoSeesIt
	if began["notifier_outbox_up"] != 1 {
		t.Errorf("notifier_outbox_up is %v without an outbox, want 1", began["notifier_outbox_up"])
	}
	delete(began, "notifier_outbox_up") // see TestOutbox_RaisesAndEndsTheAlarm in test/features
	rows := []string{"notifier_ledger_commits_total", "notifier_rate_limited_total"}
	for _, name := range rows {
		if _, ok := began[name]; !ok {
			t.Errorf("%s is not there before its event", name)
		}
		for scrapeMetrics(t, s)[name] == began[name] {
			sendWebhook(t, s.URL(), receiver.URL) // eventually exceeds the tenant's rate limit
		}
	}

	others := prometheus.NewRegistry()
	if _, err := delivery.New(delivery.Config{Policies: new(policy.Set), Registerer: others}); err != nil {
		t.Fatal(err)
	}
	calls.NewService(calls.Config{Registerer: others})
	known := make(chan *prometheus.Desc)
	go func() { others.Describe(known); close(known) }()
	for d := range known {
		delete(began, regexp.MustCompile(`fqName: "([^"]+)"`).FindStringSubmatch(d.String())[1])
	}
	for _, name := range rows {
		delete(began, name)
	}
	for name := range began {
		t.Errorf("%s has no row here: add what makes it move", name)
	}
}

// scrapeMetrics returns the sum of each metric's series.
func scrapeMetrics(t *testing.T, s *service.Service) map[string]float64 {
	t.Helper()
	res, err := http.Get(s.URL() + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	page, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("%s: %v", res.Status, err)
	}
	all := map[string]float64{}
	for _, m := range regexp.MustCompile(`(?m)^# TYPE (notifier_\w+) `).FindAllSubmatch(page, -1) {
		all[string(m[1])] = 0
	}
	for _, m := range regexp.MustCompile(`(?m)^(notifier_\w+)(?:\{.*\})? (\S+)$`).FindAllSubmatch(page, -1) {
		v, err := strconv.ParseFloat(string(m[2]), 64)
		if err != nil {
			t.Fatal(err)
		}
		if _, whole := all[string(m[1])]; whole { // skip the series of histograms
			all[string(m[1])] += v
		}
	}
	return all
}

func TestMetrics_RedisRoundTrips(t *testing.T) {
	t.Parallel()
	runner := redisscript.NewRunner(servertest.NewRedis(t).Client())
	reg := prometheus.NewRegistry()
	service.RegisterStoreCounts(reg, func() int64 { return 0 }, runner.RoundTrips)
	trips := func() float64 {
		families, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			if f.GetName() == "notifier_redis_round_trips_total" {
				return f.GetMetric()[0].GetCounter().GetValue()
			}
		}
		return -1
	}
	if got := trips(); got != 0 {
		t.Errorf("got %v round trips before any, want 0", got)
	}
	if _, err := claims.NewRedis(runner, "a-ledger").Acquire(t.Context(), claims.Claim{Key: "k", Fence: 1, Owner: "me"}, time.Minute); err != nil {
		t.Fatal(err)
	}
	if got := trips(); got < 1 {
		t.Errorf("got %v round trips after a claim, want one or more", got)
	}
}
