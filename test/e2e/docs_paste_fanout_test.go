package e2e

import "testing"

// The corrected text is sent only after the first fan-out is cancelled, or every recipient would get both.
func TestPaste_CorrectFanout(t *testing.T) {
	requireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	r.startNode()
	correct := r.findPastedBlock("guides/fanouts.md", "truck-7/departed-2")
	correct.wantFailure("", "no fan-out has this key") // as with another tenant's API key

	r.findPastedBlock("guides/fanouts.md", ">sample-orders.csv").wantSuccess("")
	const failingCancel = `notifier() { if [ "$1" = cancel ]; then echo cancel failed >&2; return 1; fi; command notifier "$@"; }`
	correct.wantFailure(failingCancel, "cancel failed")
	r.wantOutput("notifier fanouts | grep -c truck-7", "1")

	correct.wantSuccess("")
	correct.wantSuccess("")
	r.wantOutput("notifier list | grep -c order_shipped", "4")
	r.stopNode()
}
