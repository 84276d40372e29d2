package ledger_test

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/engine/store"
)

type transition struct{ method, changes string }

func parseTransitions(t *testing.T, file string, row *regexp.Regexp) (all []transition) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range row.FindAllStringSubmatch(string(text), -1) {
		all = append(all, transition{m[1], strings.ReplaceAll(m[2], "`", "")})
	}
	return all
}

// The package comment and ARCHITECTURE.md list the same transitions, and each names a ledger
// method.
func TestTransitions_MatchDocs(t *testing.T) {
	t.Parallel()
	got := parseTransitions(t, "doc.go", regexp.MustCompile(`(?m)^//\t([A-Z]\w+) +(.+?→.+?)  `))
	want := parseTransitions(t, "../../../ARCHITECTURE.md", regexp.MustCompile(`(?m)^\| (\w+) \| ([^|]+→[^|]+) \|`))
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the package comment has\n%q\nbut ARCHITECTURE.md has\n%q", got, want)
	}
	database := reflect.TypeFor[store.Database]()
	methods := map[string]bool{}
	for method := range database.Methods() {
		// Operator actions, such as CancelMany, take a batch.
		methods[strings.TrimSuffix(method.Name, "Many")] = true
	}
	for _, one := range got {
		if !methods[one.method] {
			t.Errorf("a ledger has no method %q", one.method)
		}
	}
}
