package manual

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

func TestPasteGuides_StopsAtFailure(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	wantPastesStop(t, map[string][]pasteFailure{
		"guides/events.md": {
			{name: "no openssl", block: "events.secret", prelude: brokenCommand("openssl"), message: "openssl failed"},
		},
		"guides/identity-servers.md": {
			{name: "no database URL", block: "hook.sql", prelude: "cp() { :; }; notifier() { :; }; EXAMPLE=a", message: "DATABASE_URL"},
		},
	})
}

func TestPasteGuides_Twice(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	wantPastesRepeatable(t, map[string]repeatedPaste{
		"event feed": {page: "guides/events.md", block: "tenants:", prelude: noServers},
		"campaign":   {page: "guides/fanouts.md", block: "campaign.yaml", prelude: noServers},
		"allowlist":  {page: "guides/testing.md", block: "only:", prelude: noServers},
		"Supabase":   {page: "guides/identity-servers.md", block: "supabase/", prelude: noServers + "EXAMPLE=$EXAMPLES/identity-servers DATABASE_URL=a"},
		"Laravel":    {page: "guides/identity-servers.md", block: "laravel/", prelude: noServers + "EXAMPLE=$EXAMPLES/identity-servers"},
	})
}
