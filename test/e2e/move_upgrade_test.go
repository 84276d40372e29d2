//go:build compat

package e2e

import (
	"strings"
	"testing"
)

// The previous release cannot serve its own SQLite ledger once that was moved, nor Postgres during the move.
func TestUpgrade_PreviousReleaseOnAMovedLedger(t *testing.T) {
	m := newMove(t)
	m.old.bin = previousBinary(t)
	m.old.start()
	cliFor(t, m.old).mustRun("pause", "-type", "held")
	id := m.old.mustSend(messageTo(m.sim, "held", "webhook", 0), false)
	m.old.stop()
	expectRefusal := func(dir, want string) {
		t.Helper()
		if _, stderr, code := runToExit(m.old.bin, dir, "serve"); code != 1 || !strings.Contains(stderr, want) {
			t.Errorf("got exit code %d, want 1 and %q\n%s", code, want, stderr)
		}
	}
	expectExit(t, m.node.dir, 0, "applied", "migrate")
	m.killAt(`LOCK outcome IN SHARE MODE`, false)
	expectRefusal(m.node.dir, "")
	expectExit(t, m.node.dir, 0, "moved", m.args()...)
	expectRefusal(m.old.dir, "was moved to")

	m.node.start()
	cliFor(t, m.node).mustRun("resume", activePauses(t, m.node)[0])
	m.node.awaitFinished([]string{id})
	expectEachSentOnce(t, m.sim, 1)
}
