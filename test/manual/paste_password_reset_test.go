package manual

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// After a failure or a second paste, the example's blocks have overwritten none of the relay's credentials.
func TestPaste_PasswordResetRelay(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	const page = "../examples/password-reset/README.md"
	const setDatabase = "DATABASE_URL=postgres://db.invalid/shop"
	r := runbook{newHostTerminal(t)}
	r.run("mkdir -p etc/notifier")
	key := r.findPastedBlock(page, "keys new")
	settings := r.findPastedBlock(page, "NOTIFIER_RELAY_SOURCE")

	settings.wantRefusal(setDatabase, "relay.secret")
	key.wantRefusal(brokenCommand("notifier"), "notifier failed")
	key.wantSuccess(setUpProject)
	key.wantRefusal("", "relay.secret")

	settings.wantRefusal("unset DATABASE_URL", "DATABASE_URL")
	settings.wantSuccess(setDatabase)
	settings.wantRefusal("DATABASE_URL=postgres://db.invalid/test", "relay.env")

	// With an empty URL, psql would create the tables in its default database.
	const noDatabase = "psql() { record psql; }; python3() { :; }; notifier() { :; }; EXAMPLE=.; unset DATABASE_URL HANDLER_PID\n"
	for _, text := range []string{"kill $HANDLER_PID", "EVENTS_SECRET"} {
		tables := r.findPastedBlock(page, text)
		tables.wantNoChange(func() { tables.enter(noDatabase + tables.text) })
	}
}
