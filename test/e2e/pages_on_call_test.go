package e2e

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

	"github.com/notifier/notifier/api"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/ledger/sqlite"
	"github.com/notifier/notifier/policy"
)

// repository is the folder of go.mod, from here.
var repository = "../.."

// manualPage returns a page of the manual.
func manualPage(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// sectionOf returns what stands under a heading, up to the next of its kind.
func sectionOf(t *testing.T, text, heading string) string {
	t.Helper()
	_, under, ok := strings.Cut(text, "\n## "+heading+"\n")
	if !ok {
		t.Fatalf("the page has no heading %q", heading)
	}
	under, _, _ = strings.Cut(under, "\n## ")
	return under
}

// wantRows holds that each word stands in the first cell of a row of a table. One
// that ends with a colon is the beginning of a word.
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

// syntaxOf returns the syntax of a file.
func syntaxOf(t *testing.T, name string) *ast.File {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(repository, name), nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// textsIn returns the text constants below a node that match a pattern.
func textsIn(t *testing.T, n ast.Node, pattern string) (texts []string) {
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

// reasonWords returns every value of notifier.Reason.
func reasonWords(t *testing.T) (words []string) {
	t.Helper()
	ast.Inspect(syntaxOf(t, "reason.go"), func(n ast.Node) bool {
		if c, ok := n.(*ast.ValueSpec); ok {
			if typ, ok := c.Type.(*ast.Ident); ok && typ.Name == "Reason" {
				words = append(words, textsIn(t, c, ".")...)
			}
		}
		return true
	})
	return words
}

// describer is a registry that keeps the names and labels of all that is registered,
// also of what has no value yet.
type describer struct {
	*prometheus.Registry
	labels map[string][]string
}

var describes = regexp.MustCompile(`fqName: "([^"]+)".*variableLabels: \{([^}]*)\}`)

func (r *describer) Register(c prometheus.Collector) error {
	found := make(chan *prometheus.Desc)
	go func() { c.Describe(found); close(found) }()
	for d := range found {
		if m := describes.FindStringSubmatch(d.String()); m != nil {
			r.labels[m[1]] = strings.FieldsFunc(m[2], func(c rune) bool { return c == ',' })
		}
	}
	return r.Registry.Register(c)
}

func (r *describer) MustRegister(all ...prometheus.Collector) {
	for _, c := range all {
		if err := r.Register(c); err != nil {
			panic(err)
		}
	}
}

// registeredMetrics returns the registry of a server that has everything, but for what it
// would run on.
func registeredMetrics(t *testing.T) *describer {
	t.Helper()
	ledger, err := sqlite.Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := ledger.Close(); err != nil {
			t.Error(err)
		}
	})
	r := &describer{prometheus.NewRegistry(), map[string][]string{}}
	service.RegisterStoreCounts(r, ledger.Commits, func() int64 { return 0 })
	engine, err := delivery.New(delivery.Config{Ledger: ledger, Policies: new(policy.Set), Registerer: r})
	if err != nil {
		t.Fatal(err)
	}
	api.NewHandler(api.Config{Accepter: engine, Reader: engine, Registerer: r})
	return r
}

// parts returns the words of /readyz and notifier_degraded that are always there.
func (r *describer) parts(t *testing.T) (words []string) {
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

// TestPageOnCall_HasEveryWord holds the page to the code: whoever is woken finds
// there whatever the service can say.
func TestPageOnCall_HasEveryWord(t *testing.T) {
	t.Parallel()
	all, metrics := manualPage(t, "on-call.md"), registeredMetrics(t)

	text := sectionOf(t, all, "Readiness")
	wantRows(t, text, "word of /readyz", metrics.parts(t))
	// Those that name an account begin like this.
	for _, name := range []string{"delivery/account_state.go", "delivery/poll.go"} {
		wantRows(t, text, "word of /readyz", textsIn(t, syntaxOf(t, name), `^[a-z_]+:$`))
	}
	for _, d := range syntaxOf(t, "delivery/delivery.go").Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Name.Name == "Ready" {
			wantRows(t, text, "answer of /readyz", textsIn(t, f, `^the `))
		}
	}
	wantRows(t, sectionOf(t, all, "Reasons"), "reason", slices.DeleteFunc(reasonWords(t), func(s string) bool { return s == "" }))

	text = manualPage(t, "metrics.md")
	var names []string
	for name, labels := range metrics.labels {
		names = append(names, name)
		row := regexp.MustCompile("(?m)^\\| `" + name + "` \\|([^|]*)\\|").FindStringSubmatch(text)
		if row == nil {
			continue // wantRows says so
		}
		for _, label := range labels {
			if !strings.Contains(row[1], "`"+label+"`") {
				t.Errorf("docs/metrics.md does not name the label %s of %s", label, name)
			}
		}
	}
	wantRows(t, text, "metric", names)
}

// TestPageGuarantee_TestsExist looks for each test that the page names.
func TestPageGuarantee_TestsExist(t *testing.T) {
	t.Parallel()
	there := map[string]bool{}
	err := filepath.WalkDir(repository, func(path string, d fs.DirEntry, err error) error {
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
	named := regexp.MustCompile(`\bTest\w+`).FindAllString(manualPage(t, "guarantee.md"), -1)
	if len(named) < 10 {
		t.Errorf("the page names only the tests %v", named)
	}
	for _, name := range named {
		if !there[name] {
			t.Errorf("docs/guarantee.md names %s, which does not exist", name)
		}
	}
}
