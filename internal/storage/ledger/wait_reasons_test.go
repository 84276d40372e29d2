package ledger

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

// The Go and SQL forms of the rule must agree, because the ledgers use both.
func TestWaitsForClock_MatchesSQL(t *testing.T) {
	t.Parallel()
	for _, r := range notifier.AllWaitReasons() {
		if got, want := WaitsForClock(r), strings.Contains(ClockReasonsSQL, "'"+string(r)+"'"); got != want {
			t.Errorf("%q: got %v, but the SQL predicate gives %v", r, got, want)
		}
	}
}
