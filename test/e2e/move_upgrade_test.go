//go:build compat

package e2e

import (
	"os"
	"strings"
	"testing"
)

// A release cannot serve its own SQLite ledger once that was moved, nor Postgres during the move.
func TestUpgrade_OldReleaseOnAMovedLedger(t *testing.T) {
	t.Parallel()
	for _, r := range []oldRelease{previousRelease, olderRelease, unfinishedRelease} {
		t.Run(r.variable, func(t *testing.T) {
			t.Parallel()
			m := newMove(t)
			if m.old.bin = os.Getenv(r.variable); m.old.bin == "" {
				t.Fatalf(`%s must name the binary of an earlier release: run "make upgrade"`, r.variable)
			}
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
			// Releases before 0.5.0 do not know about moves, and find the schema too new.
			expectRefusal(m.old.dir, map[bool]string{true: "was moved to", false: "version 1000"}[r == previousRelease])

			m.node.start()
			cliFor(t, m.node).mustRun("resume", activePauses(t, m.node)[0])
			m.node.awaitFinished([]string{id})
			expectEachSentOnce(t, m.sim, 1)
		})
	}
}
