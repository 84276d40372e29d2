package manual

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

func TestPasteRunbook_StopsAtFailure(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	wantPastesStop(t, map[string][]pasteFailure{
		"on-call.md": {
			{name: "invalid configuration", block: "systemctl restart", setup: invalidConfig, message: "listn"},
			{name: "failed listing", block: "notifier resume", prelude: brokenCommand("notifier"), message: "notifier failed"},
		},
	})
}
