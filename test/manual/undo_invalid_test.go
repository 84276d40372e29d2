package manual

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// The block removes only the provider's suppressions of one channel and period, and the missed messages can then be redriven.
func TestSuppressionsPage_UndoesProviderMistake(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	for name, shell := range map[string]string{"bash": "", "zsh": "zsh"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRunbook(t)
			undo := r.findPastedBlock("reference/suppressions.md", "provider incident")
			if shell != "" {
				undo.text = fmt.Sprintf("'%s' -f -i -s <<'BLOCK'\n%sBLOCK\n", servertest.Program(t, shell), undo.text)
			}
			r.startNode()
			send := func(key, to, want string) {
				t.Helper()
				const command = "notifier send -type order_shipped -data order_id=42 -data carrier=DHL -wait 30s -recipient %[1]s -key %[1]s -to %s"
				r.wantOutput(fmt.Sprintf(command, key, to)+" || true", want)
			}
			setFaults := func(faults string) {
				r.run("curl -s --retry 60 --retry-delay 1 --retry-connrefused -X PUT http://127.0.0.1:2080/_simulate/faults -d '" + faults + "'")
			}
			// Listings show milliseconds, so the sleeps keep the bounds apart from the suppressions' times.
			readBound := func() string {
				time.Sleep(2 * time.Millisecond)
				defer time.Sleep(2 * time.Millisecond)
				return time.Now().UTC().Format("2006-01-02T15:04:05.000")
			}

			setFaults(`[{"kind": "dead_token"}]`)
			send("earlier", "email=earlier@example.com", "invalid_address")
			from := readBound()
			send("wrong", "email=wrong@example.com", "invalid_address")
			send("blocked", "email=wrong@example.com", "suppression")
			send("phone", "sms=+15555550100", "invalid_address")
			r.run("notifier suppress -address own@example.com -channel email -cause invalid_address -evidence 'by provider: bounce'")
			r.run("notifier suppress -address left@example.com -channel email -cause unsubscribe")
			to := readBound()
			send("later", "email=later@example.com", "invalid_address")
			setFaults(`[]`)

			period := fmt.Sprintf("export CHANNEL=email FROM=%s TO=%s", from, to)
			undo.wantFailure(period+"; unset FROM", "FROM")
			undo.withFailing("notifier", "suppressions").wantFailure(period, "injected failure")
			r.wantOutput("notifier suppressions -ended", "no matching suppressions")

			undo.wantSuccess(period)
			undo.wantSuccess(period)
			if removed := r.run("notifier suppressions -ended"); strings.Count(removed, "sup_") != 1 || !strings.Contains(removed, "message to wrong") {
				t.Errorf("got these removals, want only that of wrong@example.com:\n%s", removed)
			}
			if kept := r.run("notifier suppressions"); strings.Count(kept, "sup_") != 5 {
				t.Errorf("got these suppressions, want 5:\n%s", kept)
			}

			for _, filter := range []string{"-state rejected -reason invalid_address", "-state suppressed -reason suppression"} {
				r.run(fmt.Sprintf("notifier redrive -yes -channel email -since %sZ -until %sZ %s", from, to, filter))
			}
			testkit.Eventually(t, "both missed emails arrive", func() bool {
				return strings.Count(r.run("curl -s http://127.0.0.1:2080/_simulate/inbox"), `"address":"wrong@example.com"`) == 2
			})
		})
	}
}
