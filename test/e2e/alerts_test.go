package e2e

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/servertest"
)

// rule is one of deploy/prometheus/rules.yaml.
type rule struct {
	Record, Alert, Expr string
	Labels, Annotations map[string]string
}

func alertRules(t *testing.T) (all []rule) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(deploy, "prometheus", "rules.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var file struct{ Groups []struct{ Rules []rule } }
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	for _, g := range file.Groups {
		all = append(all, g.Rules...)
	}
	if len(all) < 10 {
		t.Fatalf("got %d rules", len(all))
	}
	return all
}

// Prometheus's own tool reads the rules, and plays what rules_test.yaml says of them.
func TestAlerts_Promtool(t *testing.T) {
	t.Parallel()
	promtool := servertest.PrometheusBinary(t, "promtool")
	for _, args := range [][]string{
		{"check", "rules", "rules.yaml"},
		{"check", "config", "--syntax-only", "prometheus.yaml"}, // the file with the key is the user's
		{"test", "rules", "rules_test.yaml"},
	} {
		cmd := exec.Command(promtool, args...)
		cmd.Dir = filepath.Join(deploy, "prometheus")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

// Whoever is woken finds the alert on the page for on call, with how urgent it is; and
// each alert has a test.
func TestAlerts_HaveAnEntry(t *testing.T) {
	t.Parallel()
	played, err := os.ReadFile(filepath.Join(deploy, "prometheus", "rules_test.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	section := sectionOf(t, manualPage(t, "on-call.md"), "Alerts")
	var alerts []string
	for _, r := range alertRules(t) {
		if r.Alert == "" {
			continue
		}
		alerts = append(alerts, r.Alert)
		_, entry, _ := strings.Cut(section, "\n### "+r.Alert+"\n\n")
		if !strings.HasPrefix(entry, "`"+r.Labels["severity"]+"`. ") {
			t.Errorf("docs/on-call.md has no entry for %s that begins with its severity, %s", r.Alert, r.Labels["severity"])
		}
		if want := "/docs/on-call.md#" + strings.ToLower(r.Alert); !strings.HasSuffix(r.Annotations["runbook_url"], want) {
			t.Errorf("%s: the runbook is at %s, want …%s", r.Alert, r.Annotations["runbook_url"], want)
		}
		if r.Annotations["summary"] == "" || r.Annotations["description"] == "" {
			t.Errorf("%s does not say what is wrong and what to do", r.Alert)
		}
		if !strings.Contains(string(played), "alertname: "+r.Alert+"\n") {
			t.Errorf("rules_test.yaml does not let %s fire", r.Alert)
		}
	}
	for _, heading := range regexp.MustCompile(`(?m)^### (.+)$`).FindAllStringSubmatch(section, -1) {
		if !slices.Contains(alerts, heading[1]) {
			t.Errorf("docs/on-call.md has an entry for %s, which is no alert", heading[1])
		}
	}
}

// asking holds expressions to what there is.
type asking struct {
	t     *testing.T
	there exposed
	// words are the pages that have every state, reason and part.
	words string
	// grown are the metrics whose growth has been asked for.
	grown names
}

// labels returns the labels that an expression leaves.
func (a *asking) labels(where, text string) names {
	a.t.Helper()
	e, labels := readExpression(a.there.all, text)
	for _, fault := range e.wrong {
		a.t.Errorf("%s: %s", where, fault)
	}
	for pair := range e.values {
		label, value, _ := strings.Cut(pair, "=")
		if slices.Contains([]string{"job", "le", "alertname", "alertstate"}, label) || value == "" {
			continue
		}
		if !regexp.MustCompile("[`\"]" + regexp.QuoteMeta(value) + "[`\"]").MatchString(a.words) {
			a.t.Errorf("%s: the %s %q is not documented in on-call.md, metrics.md or states.md", where, label, value)
		}
	}
	maps.Copy(a.grown, e.grown)
	return labels
}

// shown holds that the labels which a text shows are there.
func (a *asking) shown(where, text string, show *regexp.Regexp, labels names) {
	a.t.Helper()
	for _, label := range show.FindAllStringSubmatch(text, -1) {
		if !labels[label[1]] {
			a.t.Errorf("%s: its text shows the label %s, which its expression does not leave", where, label[1])
		}
	}
}

var (
	inAnnotation = regexp.MustCompile(`\$labels\.(\w+)`)
	inLegend     = regexp.MustCompile(`\{\{\s*(\w+)\s*\}\}`)
	// inGrafana are the words that Grafana replaces in an expression.
	inGrafana = strings.NewReplacer("$__rate_interval", "5m", "$__range", "1h", "$job", "")
)

// Each name that a rule or a board asks for is one that a running server has.
func TestAlertsAndBoards_AskForWhatThereIs(t *testing.T) {
	t.Parallel()
	a := &asking{t: t, there: exposedMetrics(t), words: manualPage(t, "on-call.md") + manualPage(t, "metrics.md") + manualPage(t, "states.md"), grown: names{}}
	for _, r := range alertRules(t) {
		labels := a.labels(r.Record+r.Alert, r.Expr)
		if r.Record != "" {
			a.there.all[r.Record] = labels
		}
		for _, text := range r.Annotations {
			a.shown(r.Alert, text, inAnnotation, labels)
		}
	}
	for name := range a.grown {
		if !a.there.atStart[name] {
			t.Errorf("%s has no value before its first event, so no alert sees that one", name)
		}
	}
	for _, b := range boards(t) {
		for _, p := range b.Panels {
			for _, target := range p.Targets {
				where := b.Title + ": " + p.Title
				a.shown(where, target.LegendFormat, inLegend, a.labels(where, inGrafana.Replace(target.Expr)))
			}
		}
	}
}
