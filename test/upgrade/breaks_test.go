//go:build compat

package upgrade

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// breakComment matches a comment that is indented under a step of the changelog, and captures the finding that it declares.
var breakComment = regexp.MustCompile(`^ +<!-- ((?:gone|added): .+) -->$`)

// checkBreaks returns the findings that the changelog does not declare, and the declarations that match no finding. It reads
// the "Upgrading" sections above the heading of the release last, so it still works once they have a version of their own.
func checkBreaks(changelog, last string, findings []string) (problems []string) {
	newer, _, ok := strings.Cut(changelog, "\n## "+last+" ")
	if !ok {
		return []string{"the changelog has no heading for " + last}
	}
	declared := map[string]bool{}
	for _, declaration := range listDeclarations(newer) {
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(declaration), `\*`, ".*") + "$")
		matched := false
		for _, finding := range findings {
			if pattern.MatchString(finding) {
				declared[finding] = true
				matched = true
			}
		}
		if !matched {
			problems = append(problems, "the changelog declares a break that was not found: "+declaration)
		}
	}
	for _, finding := range findings {
		if !declared[finding] {
			problems = append(problems, finding)
		}
	}
	return problems
}

// listDeclarations returns the breaks that the "Upgrading" sections of a changelog declare.
func listDeclarations(changelog string) (declarations []string) {
	heading := ""
	for line := range strings.SplitSeq(changelog, "\n") {
		if strings.HasPrefix(line, "## ") || strings.HasPrefix(line, "### ") {
			heading = line
		}
		if m := breakComment.FindStringSubmatch(line); m != nil && heading == "### Upgrading" {
			declarations = append(declarations, m[1])
		}
	}
	return declarations
}

func TestCheckBreaks(t *testing.T) {
	t.Parallel()
	const (
		flag       = "gone: command send -to VALUE"
		field      = "gone: GET /v1/pauses: 200 .pauses[].why string"
		value      = `added: openapi.State.enum "held"`
		unreleased = "# Changelog\n\n## Unreleased\n\n"
		upgrading  = unreleased + "### Upgrading\n\n"
		last       = "\n## 1.2.0 - 2027-01-01\n\n### Upgrading\n\n"
		unmatched  = "the changelog declares a break that was not found: "
	)
	step := func(declaration string) string { return "- **Scripts:** edit them.\n  <!-- " + declaration + " -->\n" }
	for _, c := range []struct {
		name, changelog string
		findings, want  []string
	}{
		{"no breaks", unreleased + last, nil, nil},
		{"undeclared", unreleased + last, []string{flag}, []string{flag}},
		{"declared", upgrading + step(flag) + step(value) + last, []string{flag, value}, nil},
		{"declared below a subheading", upgrading + "#### Scripts\n\n" + step(flag) + last, []string{flag}, nil},
		{"one of two declared", upgrading + step(flag) + last, []string{flag, field}, []string{field}},
		{"release commit", unreleased + "## 1.3.0 - 2027-02-01\n\n### Upgrading\n\n" + step(flag) + last, []string{flag}, nil},
		{"declared by the last release", unreleased + last + step(flag), []string{flag}, []string{flag}},
		{"obsolete declaration of the last release", unreleased + last + step(flag), nil, nil},
		{"declared in another section", upgrading + "### Removed\n\n" + step(flag) + last, []string{flag}, []string{flag}},
		{"declared without a step", upgrading + "<!-- " + flag + " -->\n" + last, []string{flag}, []string{flag}},
		{"declaration without a finding", upgrading + step(flag) + last, nil, []string{unmatched + flag}},
		{"prefix", upgrading + step("gone: command send") + last, []string{flag}, []string{unmatched + "gone: command send", flag}},
		{"wildcard", upgrading + step("gone: *.pauses[].why *") + last, []string{flag, field}, []string{flag}},
		{"missing heading", upgrading + step(flag), []string{flag}, []string{"the changelog has no heading for 1.2.0"}},
	} {
		if diff := cmp.Diff(c.want, checkBreaks(c.changelog, "1.2.0", c.findings)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}
