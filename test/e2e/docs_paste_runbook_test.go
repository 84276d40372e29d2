package e2e

import "testing"

func TestPasteRunbook_StopsAtFailure(t *testing.T) {
	requireFullRun(t)
	t.Parallel()
	wantPastesStop(t, map[string][]pasteFailure{
		"on-call.md": {
			{name: "invalid configuration", block: "systemctl restart", setup: invalidConfig, message: "listn"},
			{name: "failed listing", block: "notifier resume", prelude: brokenCommand("notifier"), message: "notifier failed"},
		},
	})
}
