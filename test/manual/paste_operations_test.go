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
			{name: "no Postgres password", block: "login=node_b", prelude: "DEPLOY=a OWNER_URL=b", message: "NEW_PASSWORD"},
			{name: "no owner URL", block: "PASSWORD NULL", message: "OWNER_URL"},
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
		"operations/nodes.md": {
			{name: "existing project", block: "init -simulated", setup: "notifier init .", prelude: "env() { record env; }", message: "exist"},
			{name: "no owner password", block: "CREATE ROLE", message: "OWNER_PASSWORD"},
			{name: "no configuration", block: ">owner.yaml", setup: "echo old >owner.yaml", message: "notifier.yaml"},
			{name: "no DEPLOY", block: "roles.sql", prelude: recordCLI + "OWNER_URL=a NODE_PASSWORD=b", message: "DEPLOY"},
			{name: "failed migration", block: "roles.sql", prelude: "psql() { record psql; }; OWNER_URL=a NODE_PASSWORD=b DEPLOY=c", message: "owner.yaml"},
		},
		"guides/move-to-postgres.md": {
			{name: "already moved", block: "before-move", setup: setUpPackage + setUpPostgres, message: "only a SQLite ledger"},
			{name: "no configuration", block: ">ledger-url", message: "notifier.yaml"},
			{name: "no ledger-url", block: "-from", prelude: recordCLI + "psql() { :; }; SQLITE_FILE=a", message: "ledger-url"},
			{name: "failed migration", block: "-events", message: "owner.yaml"},
		},
	})
}

func TestPasteOperations_Twice(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	wantPastesRepeatable(t, map[string]repeatedPaste{
		"store URLs": {page: "guides/move-to-postgres.md", block: ">ledger-url", prelude: noServers, message: "ledger-url"},
		"Compose":    {page: "operations/install.md", block: "compose up", setup: "mkdir deploy", prelude: noServers},
	})
}
