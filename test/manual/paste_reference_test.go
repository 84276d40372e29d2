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
			{name: "missing account", block: "-tenant acme", setup: setUpProject, message: "no email account"},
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
