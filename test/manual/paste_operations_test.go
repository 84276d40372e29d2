package manual

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

func TestPasteOperations_StopsAtFailure(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	wantPastesStop(t, map[string][]pasteFailure{
		maintenancePage: {
			{name: "no Postgres password", block: "login=node_b", prelude: "DEPLOY=a NOTIFIER_ADMIN_URL=b", message: "NEW_PASSWORD"},
			{name: "no administrator's URL", block: "PASSWORD NULL", message: "NOTIFIER_ADMIN_URL"},
			{name: "no old role", block: "PASSWORD NULL", prelude: "NOTIFIER_ADMIN_URL=b", message: "OLD_ROLE"},
			{name: "no ledger-url", block: ">ledger-url", prelude: "NEW_PASSWORD=new", message: "ledger-url"},
			{name: "no password for redis-url", block: ">redis-url", setup: "echo old >redis-url", message: "NEW_PASSWORD"},
			{name: "invalid configuration", block: "systemctl restart", setup: invalidConfig, message: "listn"},
		},
		"operations/install.md": {
			{name: "invalid configuration", block: "systemctl restart", setup: invalidConfig, message: "listn"},
			{name: "existing installation", block: "useradd", setup: setUpPackage + setUpPostgres, prelude: "useradd() { :; }", message: "exist"},
			{name: "no archive", block: "tar -xzf", setup: "mkdir -p notifier_0 usr/local/bin && touch notifier_0/notifier", message: "tar"},
			{name: "outside the clone", block: "compose up", message: "deploy"},
			{name: "no openssl", block: "compose up", setup: "mkdir deploy", prelude: brokenCommand("openssl"), message: "openssl failed"},
		},
		"guides/local-nodes.md": {
			{name: "existing project", block: "init -simulated", setup: "notifier init .", prelude: "env() { record env; }", message: "exist"},
		},
		nodesPage: {
			{name: "no administrator's URL", block: "setup-postgres", message: "NOTIFIER_ADMIN_URL"},
		},
		"guides/move-to-postgres.md": {
			{name: "already moved", block: "before-move", setup: setUpPackage + setUpPostgres, message: "back up postgres://"},
			{name: "invalid configuration", block: "-from", setup: invalidConfig, prelude: "SQLITE_FILE=a", message: "listn"},
			{name: "failed migration", block: "-events", setup: invalidConfig, message: "listn"},
		},
	})
}

func TestPasteOperations_Twice(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	wantPastesRepeatable(t, map[string]repeatedPaste{
		"Compose": {page: "operations/install.md", block: "compose up", setup: "mkdir deploy", prelude: noServers},
	})
}
