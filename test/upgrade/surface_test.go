//go:build compat

package upgrade

import (
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/ingress/api"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/policy"
)

var update = flag.Bool("update", false, "record the current code as the last release")

// surface is a set of lines for comparison with the last release. Each describes one public name or behavior.
type surface map[string]bool

func (s surface) add(format string, args ...any) {
	s[strings.TrimSpace(fmt.Sprintf(format, args...))] = true
}

// TestSurface checks that everything the last release offered still works, except for the breaks that the changelog
// declares. It is one test, because only the complete findings show that a declaration matches nothing.
func TestSurface(t *testing.T) {
	s := surface{}
	if *update {
		writeDescriptors(t)
	}
	s.addCommands(t)
	s.addDescriptors()
	s.addRequests(t)
	s.addActions(t)
	s.addRelay(t)
	s.addPrograms(t)
	if *update && !t.Failed() {
		must(t, os.WriteFile(lastFile("surface.txt"), []byte(strings.Join(s.lines(), "\n")+"\n"), 0o644))
	}

	baseline := readBaseline(t)
	var findings []string
	for _, line := range baseline.lines() {
		if !s[line] {
			findings = append(findings, "gone: "+line)
		}
	}
	for _, line := range findNewEnumValues(t, baseline, readOpenAPI(t)) {
		findings = append(findings, "added: "+line)
	}
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	must(t, err)
	if problems := checkBreaks(string(changelog), lastRelease, findings); len(problems) > 0 {
		t.Errorf("fix the code, or record each deliberate break as README.md describes:\n%s", strings.Join(problems, "\n"))
	}
}

func (s surface) lines() []string { return slices.Sorted(maps.Keys(s)) }

// readBaseline returns the surface of the last release.
func readBaseline(t *testing.T) surface {
	t.Helper()
	b, err := os.ReadFile(lastFile("surface.txt"))
	must(t, err)
	s := surface{}
	for line := range strings.Lines(string(b)) {
		s.add("%s", line)
	}
	return s
}

// addRequests starts a server with a configuration that sets every field of the last release. It records the responses
// to requests.json, and the metrics.
func (s surface) addRequests(t *testing.T) {
	t.Helper()
	dir := unpackConfig(t, lastFile("everything.txtar"))
	env := []string{"LEDGER=" + servertest.SharedPostgres(t).Database(t), "CLAIMS=" + servertest.NewRedis(t).URL()}
	for variable, file := range map[string]string{"APNS_KEY": "AuthKey.p8", "FCM_CREDENTIALS": "service-account.json"} {
		key, err := os.ReadFile(filepath.Join(dir, file))
		must(t, err)
		env = append(env, variable+"="+string(key))
	}
	if out, err := notifierCommand(t, env, "migrate", "-events", "-config", filepath.Join(dir, "notifier.yaml")).CombinedOutput(); err != nil {
		t.Fatalf("migrate: %v\n%s", err, out)
	}
	service := startServer(t, dir, env, "-migrate")
	service.key = "compat"
	var requests []request
	readRequests(t, "requests.json", &requests)
	s.replayRequests(t, requests, service)
	s.addMetrics(t, service)
	service.stop(t)
}

var (
	commandLine = regexp.MustCompile(`(?m)^  ([a-z]+) `)
	flagLine    = regexp.MustCompile(`(?m)^  -([a-z-]+)( \S)?`)
)

// addCommands records the commands and flags that -h lists, and whether each flag takes a value.
func (s surface) addCommands(t *testing.T) {
	t.Helper()
	help := func(args ...string) string {
		out, err := notifierCommand(t, nil, append(args, "-h")...).CombinedOutput()
		if err != nil {
			t.Fatalf("%v -h: %v\n%s", args, err, out)
		}
		return string(out)
	}
	for _, c := range commandLine.FindAllStringSubmatch(help(), -1) {
		s.add("command %s", c[1])
		for _, f := range flagLine.FindAllStringSubmatch(help(c[1]), -1) {
			value := ""
			if f[2] != "" {
				value = " VALUE"
			}
			s.add("command %s -%s%s", c[1], f[1], value)
		}
	}
}

var (
	described = regexp.MustCompile(`fqName: "(notifier_\w+)".*variableLabels: \{([^}]*)\}`)
	scraped   = regexp.MustCompile(`(?m)^# TYPE (notifier_\w+) .*\n(.*)`)
	labelName = regexp.MustCompile(`(\w+)="`)
)

// registry records metrics as they are registered, because /metrics omits those that have
// no samples yet.
type registry struct {
	prometheus.Registerer
	surface surface
	names   map[string]bool
}

func (r registry) Register(c prometheus.Collector) error {
	all := make(chan *prometheus.Desc)
	go func() {
		c.Describe(all)
		close(all)
	}()
	for d := range all {
		m := described.FindStringSubmatch(d.String())
		r.surface.add("metric %s{%s}", m[1], m[2])
		r.names[m[1]] = true
	}
	return nil
}

func (r registry) MustRegister(all ...prometheus.Collector) {
	for _, c := range all {
		_ = r.Register(c) // it never fails
	}
}

// addMetrics records the metrics and labels of the delivery and api packages, and those that
// only the server's /metrics has.
func (s surface) addMetrics(t *testing.T, service *service) {
	t.Helper()
	r := registry{surface: s, names: map[string]bool{}}
	_, err := delivery.New(delivery.Config{Registerer: r, Policies: new(policy.Set)})
	must(t, err)
	var config api.Config
	config.Registerer = r
	api.NewHandler(config)
	s.addServedMetrics(t, service, r.names)
}

// addServedMetrics records the metrics and labels at /metrics, except those in skip.
func (s surface) addServedMetrics(t *testing.T, service *service, skip map[string]bool) {
	t.Helper()
	response, page := service.sendRequest(t, "GET /metrics", "")
	if response.StatusCode != http.StatusOK {
		t.Fatalf("GET /metrics: %s", response.Status)
	}
	for _, m := range scraped.FindAllStringSubmatch(page.(string), -1) {
		if !skip[m[1]] {
			s.add("metric %s", m[1])
			for _, label := range labelName.FindAllStringSubmatch(m[2], -1) {
				s.add("metric %s label %s", m[1], label[1])
			}
		}
	}
}
