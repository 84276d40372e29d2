package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/text/safetemplate"
)

// These tests check that the reference pages that are not generated cover every name that the code accepts.

// readReferenceProse returns a page of docs/reference without its code blocks.
func readReferenceProse(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../..", "docs", "reference", name))
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile("(?ms)^```.*?^```$").ReplaceAllString(string(text), "")
}

func TestPages_TemplateFunctions(t *testing.T) {
	t.Parallel()
	page := readReferenceProse(t, "templates.md")
	for _, function := range safetemplate.Functions() {
		// The name can be followed by arguments, as in `join ", " .list`.
		if !regexp.MustCompile("`" + function + "[` ]").MatchString(page) {
			t.Errorf("templates.md does not mention `%s`", function)
		}
	}
}

func TestPages_Faults(t *testing.T) {
	t.Parallel()
	page := readReferenceProse(t, "simulator.md")
	err := simulate.CheckFaults([]simulate.Fault{{Kind: "no_such_kind"}})
	if err == nil {
		t.Fatal("an unknown kind of fault is allowed")
	}
	_, list, _ := strings.Cut(err.Error(), "must be one of")
	kinds := regexp.MustCompile(`[\w-]+`).FindAllString(list, -1)
	if len(kinds) == 0 {
		t.Fatalf("%q does not list the kinds", err)
	}
	for _, kind := range kinds {
		if !regexp.MustCompile("(?m)^\\|[^|]*`" + kind + "[` ]").MatchString(page) {
			t.Errorf("simulator.md has no table row for `%s`", kind)
		}
	}
}
