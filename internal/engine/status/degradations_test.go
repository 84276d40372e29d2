package status

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// Every degraded component in the runbook has an explanation.
func TestDegradations_Complete(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/on-call.md")
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(page), "\n### Degraded components\n")
	table, _, _ := strings.Cut(after, "\n### ")
	words := regexp.MustCompile("(?m)^\\| `([a-z_]+:?)").FindAllStringSubmatch(table, -1)
	if len(words) != len(degradations) {
		t.Errorf("got %d words in the manual and %d here", len(words), len(degradations))
	}
	for _, w := range words {
		if p := degradations[w[1]]; p.Problem == "" || p.Fix == "" {
			t.Errorf("%s: got %+v, want a problem and a fix", w[1], p)
		}
	}
}

// The advice must be safe to follow without the runbook, and must refer to the right step of it.
func TestExplain_LedgerRewound(t *testing.T) {
	t.Parallel()
	fix := Explain("ledger_rewound").Fix
	for _, want := range []string{"opt-outs, cancellations and requests", "its own Redis", "docs/operations/restore.md (from step 2)"} {
		if !strings.Contains(fix, want) {
			t.Errorf("got %q, want it to contain %q", fix, want)
		}
	}
	runbook, err := os.ReadFile("../../../docs/operations/restore.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(runbook), "## 2. Find the gap") {
		t.Error(`step 2 of the runbook is no longer "Find the gap"`)
	}
}
