//go:build compat

package compat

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

	"github.com/notifier/notifier/api"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/servertest"
)

var update = flag.String("update", "", "record the baselines of this new `release` from the current code")

// surface is what the notifier shows to people and programs: a set of lines.
type surface map[string]bool

func (s surface) add(format string, args ...any) {
	s[strings.TrimSpace(fmt.Sprintf(format, args...))] = true
}

// TestSurface runs the notifier with a configuration that sets every field that
// a release knew, makes the requests that it took, and looks whether all is
// there that it had: commands and flags, answers and their fields, metrics.
func TestSurface(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			dir := r.config(t, "everything")
			env := []string{"LEDGER=" + servertest.SharedPostgres(t).Database(t), "CLAIMS=" + servertest.NewRedis(t).URL()}
			if out, err := command(t, env, "check", "-config", filepath.Join(dir, "notifier.yaml")).CombinedOutput(); err != nil {
				t.Errorf("check: %v\n%s", err, out)
			}
			s := surface{}
			s.commands(t)
			service := serve(t, dir, env, "-migrate")
			service.key = "compat"
			s.requests(t, r, "requests.json", service)
			s.metrics(t, service)
			s.compare(t, r, "surface.txt")
		})
	}
}

// compare reports the lines that are gone.
func (s surface) compare(t *testing.T, r release, name string) {
	t.Helper()
	file := r.file(name)
	if *update == r.name {
		if err := os.WriteFile(file, []byte(strings.Join(slices.Sorted(maps.Keys(s)), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		if line = strings.TrimSpace(line); !s[line] {
			t.Errorf("gone: %s", line)
		}
	}
}

var (
	commandLine = regexp.MustCompile(`(?m)^  ([a-z]+) `)
	flagLine    = regexp.MustCompile(`(?m)^  -([a-z-]+)( \S)?`)
)

// commands lists what -h says. A flag that takes a value has one here.
func (s surface) commands(t *testing.T) {
	t.Helper()
	help := func(args ...string) string {
		out, err := command(t, nil, append(args, "-h")...).CombinedOutput()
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

// registry notes the metrics that are registered. A page of metrics lacks those
// that have not counted anything yet.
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

// metrics lists those of the packages with their labels, and those that only the
// command's page has.
func (s surface) metrics(t *testing.T, service *service) {
	t.Helper()
	r := registry{surface: s, names: map[string]bool{}}
	engine, err := delivery.New(delivery.Config{Registerer: r, Policies: new(policy.Set)})
	if err != nil {
		t.Fatal(err)
	}
	api.NewHandler(api.Config{Accepter: engine, Reader: engine, Registerer: r})
	answer, page := service.ask(t, "GET /metrics", "")
	if answer.StatusCode != http.StatusOK {
		t.Fatalf("GET /metrics: %s", answer.Status)
	}
	for _, m := range scraped.FindAllStringSubmatch(page.(string), -1) {
		if !r.names[m[1]] {
			s.add("metric %s", m[1])
			for _, label := range labelName.FindAllStringSubmatch(m[2], -1) {
				s.add("metric %s label %s", m[1], label[1])
			}
		}
	}
}
