package cli

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/policy"
)

const repositoryRoot = "../.."

// walkShipped calls visit for each file and folder that users read or copy.
func walkShipped(t *testing.T, visit func(name string, d fs.DirEntry)) {
	t.Helper()
	for _, root := range []string{"README.md", "channels", "deploy", "docs", "examples"} {
		err := filepath.WalkDir(filepath.Join(repositoryRoot, root), func(name string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if d.Name() == "node_modules" || d.Name() == "testdata" {
				return fs.SkipDir
			}
			visit(name, d)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestCheck_ShippedProjectsHaveNoFindings(t *testing.T) {
	t.Parallel()
	projects := 0
	walkShipped(t, func(name string, d fs.DirEntry) {
		if !d.IsDir() || d.Name() != "policies" {
			return
		}
		projects++
		out, stderr, code := newCLI(t, nil).run(append(withProjectFlags(filepath.Dir(name), "check"), "-strict")...)
		if code != 0 {
			t.Errorf("%s: got exit code %d and\n%s%s", name, code, out, stderr)
		}
	})
	if projects == 0 {
		t.Error("found no project")
	}
}

func TestCheck_HelmExampleHasNoFindings(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(repositoryRoot, "deploy/helm/example.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var values struct{ Files map[string]string }
	if err := yaml.Unmarshal(text, &values); err != nil {
		t.Fatal(err)
	}
	if out, code := runCheck(t, values.Files, "-strict"); code != 0 || !strings.HasPrefix(out, "ok: ") {
		t.Errorf("got exit code %d and\n%s", code, out)
	}
}

var (
	// yamlInPage captures a YAML block or a here-document.
	yamlInPage = regexp.MustCompile("(?ms)(?:^```yaml|<<'END')\n(.*?)^(?:```|END)$")
	orderField = regexp.MustCompile(`(?m)^order: `)
)

// A page need not show a type's templates, so this applies the rules of "check -strict" that concern only the policy.
func TestCheck_PoliciesInTheManualHaveNoFindings(t *testing.T) {
	t.Parallel()
	policies := 0
	walkShipped(t, func(name string, _ fs.DirEntry) {
		if path.Ext(name) != ".md" {
			return
		}
		page, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range yamlInPage.FindAllSubmatch(page, -1) {
			if !orderField.Match(block[1]) {
				continue
			}
			policies++
			pr, err := config.Load(config.Sources{File: filepath.Join(t.TempDir(), configName)}, func(string) string { return "" })
			if err != nil {
				t.Fatal(err)
			}
			pr.Policies, pr.Problems = policy.Load(fstest.MapFS{"a.yaml": {Data: block[1]}}, ".")
			addLintWarnings(pr)
			if findings := append(pr.OpenChoices(), pr.Problems...); len(findings) > 0 {
				t.Errorf("%s: got %v for the policy\n%s", name, findings, block[1])
			}
		}
	})
	if policies == 0 {
		t.Error("found no policy")
	}
}
