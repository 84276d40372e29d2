package manual

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// After a failure or a second paste, the example's blocks have not replaced the outbox's URL.
func TestPaste_PasswordResetRelay(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	const page = "../examples/password-reset/README.md"
	const setDatabase = "DATABASE_URL=postgres://db.invalid/shop"
	r := runbook{newHostTerminal(t)}
	r.run("mkdir -p etc/notifier")
	settings := r.findPastedBlock(page, "app-url")
	settings.wantRefusal("unset DATABASE_URL", "DATABASE_URL")
	settings.wantSuccess(setDatabase)
	settings.wantRefusal("DATABASE_URL=postgres://db.invalid/test", "app-url")

	// With an empty URL, psql would create the tables in its default database.
	const noDatabase = "psql() { record psql; }; python3() { :; }; notifier() { :; }; EXAMPLE=.; unset DATABASE_URL HANDLER_PID\n"
	for _, text := range []string{"kill $HANDLER_PID", "EVENTS_SECRET"} {
		tables := r.findPastedBlock(page, text)
		tables.wantNoChange(func() { tables.enter(noDatabase + tables.text) })
	}
}
