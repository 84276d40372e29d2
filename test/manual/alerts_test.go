package manual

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

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// rule is an alerting or recording rule in deploy/prometheus/rules.yaml.
type rule struct {
	Record, Alert, Expr string
	Labels, Annotations map[string]string
}

func readAlertRules(t *testing.T) (all []rule) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(e2e.DeployDir, "prometheus", "rules.yaml"))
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

// promtool accepts the rules and configuration, and the rules' unit tests pass. Most of those run only in "make thorough".
func TestAlerts_Promtool(t *testing.T) {
	t.Parallel()
	promtool := servertest.PrometheusBinary(t, "promtool")
	for _, args := range [][]string{
		{"check", "rules", "rules.yaml"},
		{"check", "config", "--syntax-only", "prometheus.yaml"}, // the API key file does not exist here
		append([]string{"test", "rules", "rules_hours_test.yaml"}, testkit.Size(nil, []string{"rules_test.yaml", "rules_days_test.yaml", "rules_recovery_test.yaml"})...),
	} {
		cmd := exec.Command(promtool, args...)
		cmd.Dir = filepath.Join(e2e.DeployDir, "prometheus")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

// Every alert links to its entry in the manual, and has a unit test.
func TestAlerts_HaveAnEntry(t *testing.T) {
	t.Parallel()
	var played []byte
	for _, name := range []string{"rules_test.yaml", "rules_hours_test.yaml", "rules_days_test.yaml"} {
		text, err := os.ReadFile(filepath.Join(e2e.DeployDir, "prometheus", name))
		if err != nil {
			t.Fatal(err)
		}
		played = append(played, text...)
	}
	page := e2e.ReadManualPage(t, "reference/alerts.md")
	for _, r := range readAlertRules(t) {
		if r.Alert == "" {
			continue
		}
		if !strings.Contains(page, "\n### "+r.Alert+"\n") {
			t.Errorf("docs/reference/alerts.md has no entry for %s", r.Alert)
		}
		if want := "/docs/reference/alerts.md#" + strings.ToLower(r.Alert); !strings.HasSuffix(r.Annotations["runbook_url"], want) {
			t.Errorf("%s: the runbook is at %s, want …%s", r.Alert, r.Annotations["runbook_url"], want)
		}
		if r.Annotations["summary"] == "" {
			t.Errorf("%s lacks a summary", r.Alert)
		}
		if !strings.Contains(string(played), "alertname: "+r.Alert+"\n") {
			t.Errorf("no promtool test fires %s", r.Alert)
		}
	}
}

// The alerts that "make drill" plays lead to the commands that it expects.
func TestAlerts_LeadToCommands(t *testing.T) {
	t.Parallel()
	for alert, want := range map[string]string{
		"NotifierProviderFails":      "notifier list -state pending",
		"NotifierCredentialsRefused": "notifier check -live",
		"NotifierLookalikes":         "notifier list -type",
		"NotifierRedisAway":          "/readyz",
		"NotifierAcceptsNothing":     "/readyz",
		"NotifierRequestsFail":       "notifier_failed_requests_total",
		"NotifierLedgerRewound":      "notifier pauses",
	} {
		if got := e2e.ReadRunbookCommands(t, alert); !strings.Contains(got[0], want) {
			t.Errorf("%s: got the commands %q, want the first to contain %q", alert, got, want)
		}
	}
}

// queryChecker checks PromQL expressions against the metrics that a server exposes.
type queryChecker struct {
	t       *testing.T
	metrics metricSet
	// docs is the text of the manual pages in which every label value must appear.
	docs string
	// rated collects the metrics that are passed to rate or increase.
	rated nameSet
}

// checkExpression reports unknown metrics, labels and label values, and returns the result's labels.
func (a *queryChecker) checkExpression(where, text string) nameSet {
	a.t.Helper()
	e, labels := analyzeExpression(a.metrics.all, text)
	for _, fault := range e.problems {
		a.t.Errorf("%s: %s", where, fault)
	}
	for pair := range e.values {
		label, value, _ := strings.Cut(pair, "=")
		if slices.Contains([]string{"job", "le", "alertname", "alertstate"}, label) || value == "" {
			continue
		}
		if !regexp.MustCompile("[`\"]" + regexp.QuoteMeta(value) + "[`\"]").MatchString(a.docs) {
			a.t.Errorf("%s: the %s %q is not documented", where, label, value)
		}
	}
	maps.Copy(a.rated, e.rated)
	return labels
}

// checkLabelRefs checks that an annotation or legend refers only to labels in the result.
func (a *queryChecker) checkLabelRefs(where, text string, show *regexp.Regexp, labels nameSet) {
	a.t.Helper()
	for _, label := range show.FindAllStringSubmatch(text, -1) {
		if !labels[label[1]] {
			a.t.Errorf("%s: the text uses the label %s, which the expression's result lacks", where, label[1])
		}
	}
}

var (
	inAnnotation = regexp.MustCompile(`\$labels\.(\w+)`)
	inLegend     = regexp.MustCompile(`\{\{\s*(\w+)\s*\}\}`)
	// grafanaVariables substitutes the variables that Grafana would expand.
	grafanaVariables = strings.NewReplacer("$__rate_interval", "5m", "$__range", "1h", "$job", "", "$relay", "")
)

// Every metric and label in the alert rules and Grafana dashboards exists on a running server.
func TestAlertsAndDashboards_UseExistingMetrics(t *testing.T) {
	t.Parallel()
	var docs string
	for _, page := range []string{
		"reference/alerts.md", "reference/reasons.md", "reference/metrics.md", "reference/api-fields.md",
		"reference/policy-fields.md", "concepts/terms.md",
	} {
		docs += e2e.ReadManualPage(t, page)
	}
	a := &queryChecker{t: t, metrics: collectMetrics(t), docs: docs, rated: nameSet{}}
	for _, r := range readAlertRules(t) {
		if level, _, ok := strings.Cut(r.Record, ":"); ok {
			a.metrics.all[r.Record] = setOf(strings.Split(level, "_")...) // a rule may refer to itself
		}
		labels := a.checkExpression(r.Record+r.Alert, r.Expr)
		if r.Record != "" {
			a.metrics.all[r.Record] = labels
		}
		for _, text := range r.Annotations {
			a.checkLabelRefs(r.Alert, text, inAnnotation, labels)
		}
	}
	for name := range a.rated {
		if !a.metrics.atStart[name] {
			t.Errorf("%s has no value before its first event, so alerts miss that event", name)
		}
	}
	for _, b := range readGrafanaDashboards(t) {
		for _, p := range b.Panels {
			for _, target := range p.Targets {
				where := b.Title + ": " + p.Title
				a.checkLabelRefs(where, target.LegendFormat, inLegend, a.checkExpression(where, grafanaVariables.Replace(target.Expr)))
			}
		}
	}
}
