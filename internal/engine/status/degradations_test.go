package status

import (
	"os"
	"strings"
	"testing"
)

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
