package policy_test

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/internal/text/strictyaml"
	"github.com/notifier/notifier/policy"
)

// loadRenamed loads a policy for each key, with the value as its renamed_from.
func loadRenamed(renames map[string]string) (*policy.Set, []strictyaml.Problem) {
	files := fstest.MapFS{}
	for typ, former := range renames {
		text := "renamed_from: [" + former + "]\n"
		if typ != "_defaults" {
			text += "order: claim_first\nchannels: [email]\n"
		}
		files["p/"+typ+".yaml"] = &fstest.MapFile{Data: []byte(text)}
	}
	return policy.Load(files, "p")
}

func TestAliases(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ renames, want map[string]string }{
		"rename":                 {map[string]string{"b": "a", "x": ""}, map[string]string{"a": "b", "b": "a", "x": "", "": ""}},
		"two former names":       {map[string]string{"c": "a, b, a"}, map[string]string{"a": "b c", "b": "a c", "c": "a b"}},
		"chain through a policy": {map[string]string{"c": "b", "b": "a"}, map[string]string{"a": "b c", "b": "a c", "c": "a b"}},
		"cycle":                  {map[string]string{"a": "b", "b": "a"}, map[string]string{"a": "b", "b": "a"}},
		"split":                  {map[string]string{"x": "a", "y": "a"}, map[string]string{"a": "x y", "x": "a", "y": "a"}},
	} {
		set, problems := loadRenamed(c.renames)
		if slices.ContainsFunc(problems, func(p strictyaml.Problem) bool { return !p.Warning }) {
			t.Errorf("%s: got %v", name, problems)
		}
		for typ, want := range c.want {
			if got := strings.Join(set.Aliases(typ), " "); got != want {
				t.Errorf("%s: got the aliases %q for %q, want %q", name, got, typ, want)
			}
		}
	}
}

func TestRenamedFrom_Invalid(t *testing.T) {
	t.Parallel()
	for want, renames := range map[string]map[string]string{
		`renamed_from[1]: invalid message type name "old.yaml"`: {"b": "a, old.yaml"},
		`renamed_from[0]: invalid message type name ""`:         {"b": `""`},
		"renamed_from[0]: b is this type's current name":        {"b": "b"},
		"renamed_from cannot have a default":                    {"_defaults": "a", "b": ""},
	} {
		_, problems := loadRenamed(renames)
		if !slices.ContainsFunc(problems, func(p strictyaml.Problem) bool { return !p.Warning && strings.Contains(p.Message, want) }) {
			t.Errorf("got %v, want %q", problems, want)
		}
	}
}
