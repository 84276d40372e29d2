package manual

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// sectionOf returns the text of a second-level section.
func sectionOf(t *testing.T, text, heading string) string {
	t.Helper()
	_, under, ok := strings.Cut(text, "\n## "+heading+"\n")
	if !ok {
		t.Fatalf("the page has no heading %q", heading)
	}
	under, _, _ = strings.Cut(under, "\n## ")
	return under
}

// wantRows checks that each word is in the first cell of a table row. A word that ends with a colon
// matches as a prefix.
func wantRows(t *testing.T, text, kind string, words []string) {
	t.Helper()
	if len(words) == 0 {
		t.Errorf("no %s was found in the code", kind)
	}
	var first strings.Builder
	for line := range strings.Lines(text) {
		if cells := strings.SplitN(line, "|", 3); len(cells) == 3 && cells[0] == "" {
			first.WriteString(cells[1])
		}
	}
	for _, word := range words {
		whole := "`" + word
		if !strings.HasSuffix(word, ":") {
			whole += "`"
		}
		if !strings.Contains(first.String(), whole) {
			t.Errorf("the manual has no row for the %s `%s`", kind, word)
		}
	}
}

func parseGoFile(t *testing.T, name string) *ast.File {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(e2e.RepoRoot, name), nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func findStringLiterals(t *testing.T, n ast.Node, pattern string) (texts []string) {
	t.Helper()
	want := regexp.MustCompile(pattern)
	ast.Inspect(n, func(n ast.Node) bool {
		if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == token.STRING {
			text, err := strconv.Unquote(lit.Value)
			if err != nil {
				t.Fatal(err)
			}
			if want.MatchString(text) {
				texts = append(texts, text)
			}
		}
		return true
	})
	return texts
}

func reasonValues(t *testing.T) (words []string) {
	t.Helper()
	ast.Inspect(parseGoFile(t, "reason.go"), func(n ast.Node) bool {
		if c, ok := n.(*ast.ValueSpec); ok {
			if typ, ok := c.Type.(*ast.Ident); ok && typ.Name == "Reason" {
				words = append(words, findStringLiterals(t, c, ".")...)
			}
		}
		return true
	})
	return words
}

// recordingRegistry records the name and labels of every registered metric, even if it has no samples.
type recordingRegistry struct {
	*prometheus.Registry
	labels map[string][]string
}

var describes = regexp.MustCompile(`fqName: "([^"]+)".*variableLabels: \{([^}]*)\}`)

func (r *recordingRegistry) Register(c prometheus.Collector) error {
	found := make(chan *prometheus.Desc)
	go func() { c.Describe(found); close(found) }()
	for d := range found {
		if m := describes.FindStringSubmatch(d.String()); m != nil {
			r.labels[m[1]] = strings.FieldsFunc(m[2], func(c rune) bool { return c == ',' })
		}
	}
	return r.Registry.Register(c)
}

func (r *recordingRegistry) MustRegister(all ...prometheus.Collector) {
	for _, c := range all {
		if err := r.Register(c); err != nil {
			panic(err)
		}
	}
}

// registeredMetrics registers the metrics of the engine, API and stores, without starting a server.
func registeredMetrics(t *testing.T) *recordingRegistry {
	t.Helper()
	r := &recordingRegistry{prometheus.NewRegistry(), map[string][]string{}}
	zero := func() int64 { return 0 }
	service.RegisterStoreCounts(r, zero, zero)
	e2e.NewEngineHandler(e2e.NewIdleEngine(t, r), r)
	return r
}

// degradedParts returns the component names, other than accounts, that notifier_degraded and /readyz can report.
func (r *recordingRegistry) degradedParts(t *testing.T) (words []string) {
	t.Helper()
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "notifier_degraded" {
			for _, m := range f.GetMetric() {
				words = append(words, m.GetLabel()[0].GetValue())
			}
		}
	}
	return words
}

// The generator finds every /readyz value, reason and metric that the code has.
func TestOperationsReference_IsComplete(t *testing.T) {
	t.Parallel()
	metrics := registeredMetrics(t)

	text := sectionOf(t, e2e.ReadManualPage(t, "reference/alerts.md"), "Degraded components")
	wantRows(t, text, "/readyz value", metrics.degradedParts(t))
	wantRows(t, e2e.ReadManualPage(t, "reference/reasons.md"), "reason", slices.DeleteFunc(reasonValues(t), func(s string) bool { return s == "" }))

	text = e2e.ReadManualPage(t, "reference/metrics.md")
	for name, labels := range metrics.labels {
		row := regexp.MustCompile("(?m)^\\| `" + name + "` \\| \\w+ \\|([^|]*)\\|").FindStringSubmatch(text)
		if row == nil {
			t.Errorf("docs/reference/metrics.md has no row for %s", name)
			continue
		}
		for _, label := range labels {
			if !strings.Contains(row[1], "`"+label+"`") {
				t.Errorf("docs/reference/metrics.md does not name the label %s of %s", label, name)
			}
		}
	}
}

// Every test that the manual names exists, such as one that covers an exempted shell block.
func TestPages_NamedTestsExist(t *testing.T) {
	t.Parallel()
	there := map[string]bool{}
	err := filepath.WalkDir(e2e.RepoRoot, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, m := range regexp.MustCompile(`(?m)^func (Test\w+)\(`).FindAllSubmatch(text, -1) {
			there[string(m[1])] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range listManualPages(t) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile(`\bTest[A-Z]\w+`).FindAllString(string(text), -1) {
			if !there[name] && name != "TestFlight" { // Apple's beta service
				t.Errorf("%s names %s, which does not exist", page, name)
			}
		}
	}
}
