package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// PrometheusServer is the address of a running Prometheus.
type PrometheusServer string

// StartPrometheus runs Prometheus with the rules in deploy/, as changed by edit, and the given scrape jobs. It also
// has two foreign targets, which no alert or panel may report: itself as the job "foreign", and one that is down.
func StartPrometheus(t *testing.T, edit func(rules string) string, jobs ...string) PrometheusServer {
	dir, address := t.TempDir(), testkit.FreeAddress(t)
	jobs = append(jobs, StaticJob("foreign", address, testkit.FreeAddress(t)))
	testkit.WriteFiles(t, dir, map[string]string{"prometheus.yaml": fmt.Sprintf(`
global: {scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s}
rule_files: ["*rules.yaml"]
scrape_configs: [%s]
`, strings.Join(jobs, ", "))})
	StartInBackground(t, exec.CommandContext(t.Context(), servertest.PrometheusBinary(t, "prometheus"), "--web.enable-lifecycle",
		"--config.file="+filepath.Join(dir, "prometheus.yaml"), "--storage.tsdb.path="+filepath.Join(dir, "data"), "--web.listen-address="+address))
	testkit.Eventually(t, "Prometheus is ready", func() bool { return StatusOf(address+"/-/ready") == http.StatusOK })

	// Prometheus has no targets for its first five seconds, which accelerated rules would report as an outage of minutes.
	p := PrometheusServer(address)
	testkit.Eventually(t, "Prometheus has scraped every job", func() bool { return len(p.Query(t, "count by (job) (up)")) == len(jobs) })
	p.loadRules(t, dir, edit)
	return p
}

// loadRules writes the rules in deploy/, as changed by edit, to dir, and reloads Prometheus.
func (p PrometheusServer) loadRules(t *testing.T, dir string, edit func(rules string) string) {
	for _, name := range []string{"rules.yaml", "relay_rules.yaml"} {
		rules, err := os.ReadFile(filepath.Join(DeployDir, "prometheus", name))
		if err != nil {
			t.Fatal(err)
		}
		testkit.WriteFiles(t, dir, map[string]string{name: edit(string(rules))})
	}
	res, err := testkit.Client.Post("http://"+string(p)+"/-/reload", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		t.Fatalf("reload Prometheus: got %s", res.Status)
	}
}

// StaticJob returns a scrape job for addresses or HTTP URLs. Its instances are named after it: job1, job2 and so on.
func StaticJob(job string, targets ...string) string {
	var configs []string
	for i, target := range targets {
		configs = append(configs, fmt.Sprintf("{targets: [%q], labels: {instance: %s%d}}", strings.TrimPrefix(target, "http://"), job, i+1))
	}
	return fmt.Sprintf("{job_name: %s, static_configs: [%s]}", job, strings.Join(configs, ", "))
}

// PromSample is an element of a query's result. Value holds its time and its value.
type PromSample struct {
	Metric map[string]string
	Value  [2]json.RawMessage
}

// Query evaluates a PromQL expression at the current time.
func (p PrometheusServer) Query(t testing.TB, expr string) []PromSample {
	t.Helper()
	res, err := testkit.Client.Get("http://" + string(p) + "/api/v1/query?query=" + url.QueryEscape(expr))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	var response struct {
		Status, Error string
		Data          struct{ Result []PromSample }
	}
	if err := json.NewDecoder(res.Body).Decode(&response); err != nil || response.Status != "success" {
		t.Fatalf("query %s: %s, %q, %v", expr, res.Status, response.Error, err)
	}
	return response.Data.Result
}

// Speedup is the factor by which SpeedUpRules shortens the durations in the alert rules.
const Speedup = 30

var (
	spans  = regexp.MustCompile(`(\[|for: |offset |interval: )(\d+)([mhd])\b`)
	bounds = regexp.MustCompile(`(_seconds\) > )(\d+)`)
)

// SpeedUpRules divides every duration and age threshold in the rules by Speedup.
func SpeedUpRules(rules string) string {
	unit := map[string]time.Duration{"m": time.Minute, "h": time.Hour, "d": 24 * time.Hour}
	rules = spans.ReplaceAllStringFunc(rules, func(s string) string {
		m := spans.FindStringSubmatch(s)
		n, _ := strconv.Atoi(m[2]) // the pattern matches only digits
		return fmt.Sprintf("%s%dms", m[1], (time.Duration(n) * unit[m[3]] / Speedup).Milliseconds())
	})
	return bounds.ReplaceAllStringFunc(rules, func(s string) string {
		m := bounds.FindStringSubmatch(s)
		n, _ := strconv.Atoi(m[2]) // the pattern matches only digits
		return m[1] + strconv.Itoa(n/Speedup)
	})
}

// WriteTargets writes the nodes' addresses to Prometheus's discovery file. A node's port changes at each start.
func WriteTargets(t testing.TB, file string, nodes []*Server) {
	t.Helper()
	type target struct {
		Targets []string          `json:"targets"`
		Labels  map[string]string `json:"labels"`
	}
	var all []target
	for i, s := range nodes {
		all = append(all, target{[]string{strings.TrimPrefix(s.URL(), "http://")}, map[string]string{"instance": fmt.Sprint("node", i+1)}})
	}
	text, err := json.Marshal(all)
	if err == nil {
		err = os.WriteFile(file+".new", text, 0o600)
	}
	if err == nil {
		err = os.Rename(file+".new", file)
	}
	if err != nil {
		t.Fatal(err)
	}
}
