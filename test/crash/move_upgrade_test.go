//go:build compat

package crash

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The previous release cannot serve its own SQLite ledger once that was moved, nor Postgres during the move.
func TestUpgrade_PreviousReleaseOnAMovedLedger(t *testing.T) {
	m := newMove(t)
	m.old.Bin = previousBinary(t)
	m.old.Start()
	e2e.CLIFor(t, m.old).MustRun("pause", "-type", "held")
	id := m.old.MustSend(e2e.MessageTo(m.sim, "held", "webhook", 0), false)
	m.old.Stop()
	expectRefusal := func(dir, want string) {
		t.Helper()
		if _, stderr, code := e2e.RunToExit(m.old.Bin, dir, "serve"); code != 1 || !strings.Contains(stderr, want) {
			t.Errorf("got exit code %d, want 1 and %q\n%s", code, want, stderr)
		}
	}
	expectExit(t, m.node.Dir, 0, "applied", "migrate")
	m.killAt(`LOCK outcome IN SHARE MODE`, false)
	expectRefusal(m.node.Dir, "")
	expectExit(t, m.node.Dir, 0, "moved", m.args()...)
	expectRefusal(m.old.Dir, "was moved to")

	m.node.Start()
	e2e.CLIFor(t, m.node).MustRun("resume", activePauses(t, m.node)[0])
	m.node.AwaitFinished([]string{id})
	expectEachSentOnce(t, m.sim, 1)
}
