package typename

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// parseConfig reads types such as "weekly<digest,news", where "weekly<" states renamed_from: [], and "login!" is a sign-in.
func parseConfig(text string) Config {
	c := Config{}
	for entry := range strings.FieldsSeq(text) {
		typ, former, stated := strings.Cut(entry, "<")
		typ, signIn := strings.CutSuffix(typ, "!")
		c[typ] = Policy{RenamedFrom: strings.Fields(strings.ReplaceAll(former, ",", " ")), Stated: stated, SignIn: signIn}
	}
	return c
}

// formatRenames writes a declared rename as "weekly<digest", and a possible one as "weekly?digest".
func formatRenames(h History) string {
	var all []string
	for r, declared := range h.Renames {
		all = append(all, r.Type+map[bool]string{true: "<", false: "?"}[declared]+r.Former)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestApply(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ name, deploys, want string }{
		{"first start", "digest offer", ""},
		{"added type", "digest | digest offer", ""},
		{"removed type", "digest offer | offer", ""},
		{"briefly missing type", "digest offer | offer | digest offer", ""},
		{"removed and added in separate deploys", "digest offer | offer | offer survey", ""},
		{"replaced type", "digest offer | weekly survey offer", "survey?digest weekly?digest"},
		{"replaced by a sign-in", "digest | login!", ""},
		{"replaced, stated as new", "digest | survey<", ""},
		{"replaced, then stated as new", "digest | survey | survey<", ""},
		{"replaced, then declared", "digest | weekly | weekly<digest", "weekly<digest"},
		{"replaced, then the type returns", "digest | weekly | weekly digest", ""},
		{"replaced twice", "digest | weekly | news", "news?digest news?weekly weekly?digest"},
		{"replaced, and an old node restarts", "digest | weekly | digest", "digest?weekly weekly?digest"},
		{"declared beside another new type", "digest | weekly<digest survey", "weekly<digest"},
		{"declared, then rolled back", "digest | weekly<digest | digest", "weekly<digest"},
		{"declared, then the field is deleted", "digest | weekly<digest | weekly", "weekly<digest"},
		{"declared, then withdrawn", "digest offer | weekly<digest,offer | weekly<offer", "weekly<offer"},
		{"withdrawn after two renames", "offer | bill<offer | invoice<bill,offer | invoice<bill", "invoice<bill"},
		{"second rename that lists only the last name", "offer | bill<offer | invoice<bill", "bill<offer invoice<bill"},
		{"second rename with the first one's field", "digest | weekly<digest | news<digest", "news<digest news?weekly weekly<digest"},
		{"second rename, then only its name", "digest | weekly<digest | news<digest | news<weekly", "news<weekly weekly<digest"},
		{"second rename, then declared", "digest | weekly<digest | news<digest | news<digest,weekly", "news<digest news<weekly weekly<digest"},
		{"declared, then replaced", "digest | weekly<digest | news", "news?digest news?weekly weekly<digest"},
	} {
		h := NewHistory()
		for deploy := range strings.SplitSeq(tc.deploys, "|") {
			c := parseConfig(deploy)
			next := h.Apply(c)
			if diff := cmp.Diff(next, next.Apply(c)); diff != "" {
				t.Errorf("%s: a restart with %q changes the history:\n%s", tc.name, deploy, diff)
			}
			changes := h.ChangesTo(next)
			for _, r := range changes.Removed {
				delete(h.Renames, r)
			}
			maps.Copy(h.Renames, changes.Added)
			maps.Copy(h.Types, changes.Types)
		}
		if got := formatRenames(h); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}
