package manual

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

func TestPasteReference_StopsAtFailure(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	wantPastesStop(t, map[string][]pasteFailure{
		"reference/authentication.md": {
			{name: "failed reload", block: "systemctl reload", prelude: brokenCommand("systemctl") + "notifier() { :; }", message: "systemctl failed"},
		},
	})
}

func TestPasteReference_Twice(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	wantPastesRepeatable(t, map[string]repeatedPaste{
		"attachments": {page: "reference/templates.md", block: "attachments:", prelude: noServers},
	})
}
