package manual

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The recipients are listed only after the fan-out is cancelled, or later ones would also get the corrected text.
func TestPaste_CorrectFanout(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	const page = "guides/fanouts.md"
	r := newRunbook(t)
	r.findPastedBlock(page, "campaign.yaml").wantSuccess("kill() { :; }")
	r.startNode()
	cancel := r.findPastedBlock(page, "notifier cancel")
	cancel.wantFailure("", "no fan-out has this key") // as with another tenant's API key

	r.findPastedBlock(page, ">sample-customers.csv").wantSuccess("")
	send := r.findPastedBlock(page, "-dry-run")
	send.text = strings.Replace(send.text, " -dry-run", "", 1)
	send.wantSuccess("")
	send.wantSuccess("")
	testkit.Eventually(t, "each recipient has one email", func() bool {
		return strings.Count(r.run("notifier list -type campaign -csv"), ",sent,") == 2
	})
	cancel.withFailing("notifier", "cancel").wantFailure("", "injected failure")

	for range 2 {
		if out := cancel.wantSuccess(""); !strings.Contains(out, ",u_1,") || !strings.Contains(out, ",u_2,") {
			t.Errorf("want both recipients in the list:\n%s", out)
		}
	}
	r.wantOutput("notifier list | grep -c campaign", "2")
	r.stopNode()
}
