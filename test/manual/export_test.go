package manual

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The nightly job records each email once, and sends its heartbeat only after a complete run.
func TestPrivacyPage_NightlyArchive(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	nightly, heartbeats := r.cronJob("operations/privacy.md")
	r.startNode()
	for _, name := range []string{"ann", "bob"} {
		r.sendOnce(name)
		nightly.wantSuccess("")
	}
	r.stopNode()
	nightly.wantFailure("", "cannot reach")
	if got := r.run("cat backups-archive/*.jsonl"); strings.Count(got, `"address":"ann@`) != 1 || strings.Count(got, `"address":"bob@`) != 1 {
		t.Errorf("got the archive %s, want one record for each email", got)
	}
	if got := heartbeats.Load(); got != 2 {
		t.Errorf("got %d heartbeats, want one for each of the two good runs", got)
	}
}
