package e2e

import (
	"path/filepath"
	"strings"
	"testing"
)

// Commands that prepare a directory or a shell for a pasted block.
const (
	setUpProject  = "notifier init -smtp smtp://shop:secret@mail.invalid:587 -from you@example.com .\n"
	setUpPackage  = "notifier init etc/notifier\n"
	setUpPostgres = `printf 'ledger: postgres://node@db.invalid/notifier\nclaims: redis://redis.invalid\n' >etc/notifier/notifier.yaml`
	recordCLI     = `notifier() { record notifier "$@"; }; `
)

// A block whose precondition or first command fails stops with an error, and changes nothing.
func TestPaste_StopsAtFailure(t *testing.T) {
	requireFullRun(t)
	t.Parallel()
	type failure struct{ name, block, setup, prelude, message string }
	const invalidConfig = "mkdir -p etc/notifier && echo 'listn: {}' | tee notifier.yaml >etc/notifier/notifier.yaml"
	for page, failures := range map[string][]failure{
		maintenancePage: {
			{name: "no Postgres password", block: "login=node_b", prelude: "DEPLOY=a OWNER_URL=b", message: "NEW_PASSWORD"},
			{name: "no owner URL", block: "PASSWORD NULL", message: "OWNER_URL"},
			{name: "no ledger-url", block: ">ledger-url", prelude: "NEW_PASSWORD=new", message: "ledger-url"},
			{name: "no password for redis-url", block: ">redis-url", setup: "echo old >redis-url", message: "NEW_PASSWORD"},
			{name: "invalid configuration", block: "systemctl restart", setup: invalidConfig, message: "listn"},
		},
		"on-call.md": {
			{name: "invalid configuration", block: "systemctl restart", setup: invalidConfig, message: "listn"},
			{name: "failed listing", block: "notifier resume", prelude: brokenCommand("notifier"), message: "notifier failed"},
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
		"guides/going-live.md": {
			{name: "missing secret file", block: "mkdir /etc", setup: setUpProject + setUpPackage, message: "twilio.secret"},
			{name: "invalid configuration", block: "runuser", setup: invalidConfig, message: "listn"},
			{name: "no configuration", block: "'^only:'", message: "notifier.yaml"},
			{name: "existing key file", block: "-name ops", setup: setUpProject + "echo old >ops.secret", message: "ops.secret"},
		},
		"guides/move-to-postgres.md": {
			{name: "already moved", block: "before-move", setup: setUpPackage + setUpPostgres, message: "only a SQLite ledger"},
			{name: "no configuration", block: ">ledger-url", message: "notifier.yaml"},
			{name: "no ledger-url", block: "-from", prelude: recordCLI + "psql() { :; }; SQLITE_FILE=a", message: "ledger-url"},
			{name: "failed migration", block: "-events", message: "owner.yaml"},
		},
		"guides/customer-webhooks.md": {
			{name: "no temporary directory", block: "mktemp", setup: "echo old >root.secret", prelude: brokenCommand("mktemp") + "cp() { :; }", message: "mktemp failed"},
			{name: "rejected URL", block: "app.py move", prelude: recordCLI + brokenCommand("python3"), message: "python3 failed"},
			{name: "no suppression", block: "unsuppress", prelude: `notifier() { [ $1 = redrive ] || { echo $1 failed >&2; false; }; }`, message: "unsuppress failed"},
			{name: "existing policy", block: "priority: bulk", setup: "mkdir policies && touch policies/customer_event.yaml policies/customer_import.yaml", message: "customer_import.yaml"},
		},
		"guides/events.md": {
			{name: "no openssl", block: "events.secret", prelude: brokenCommand("openssl"), message: "openssl failed"},
		},
		"guides/identity-servers.md": {
			{name: "no database URL", block: "hook.sql", prelude: "cp() { :; }; notifier() { :; }; EXAMPLE=a", message: "DATABASE_URL"},
		},
		"reference/authentication.md": {
			{name: "failed reload", block: "systemctl reload", prelude: brokenCommand("systemctl") + "notifier() { :; }", message: "systemctl failed"},
		},
	} {
		for _, f := range failures {
			t.Run(filepath.Base(page)+"/"+f.name, func(t *testing.T) {
				t.Parallel()
				block := runbook{newHostTerminal(t)}.findPastedBlock(page, f.block)
				if out, ok := block.enter(f.setup); !ok {
					t.Fatal(out)
				}
				block.wantRefusal(f.prelude, f.message)
			})
		}
	}
}

// A second run keeps the secrets and settings of the first, and the reader's edits.
func TestPaste_Twice(t *testing.T) {
	requireFullRun(t)
	t.Parallel()
	const (
		noServers     = `for name in notifier node psql docker kill sleep; do eval "$name() { :; }"; done; curl() { echo order-8; }; `
		editTemplates = `for file in templates/*/email.yaml; do echo '# edited' >>"$file"; done`
		secretFiles   = "touch events.secret twilio.secret AuthKey.p8 service-account.json"
	)
	for name, test := range map[string]struct{ page, block, setup, prelude, message string }{
		"application key": {page: "guides/going-live.md", block: "-name shop", message: "shop"},
		"operator key":    {page: "guides/going-live.md", block: "-name ops", setup: "echo api_keys: >>notifier.yaml", message: "ops"},
		"production":      {page: "guides/going-live.md", block: "mkdir /etc", setup: setUpPackage + secretFiles, message: "exists"},
		"store URLs":      {page: "guides/move-to-postgres.md", block: ">ledger-url", prelude: noServers, message: "ledger-url"},
		"Compose":         {page: "operations/install.md", block: "compose up", setup: "mkdir deploy", prelude: noServers},
		"event feed":      {page: "guides/events.md", block: "tenants:", prelude: noServers},
		"event handler":   {page: "guides/password-reset.md", block: "tenants:", prelude: noServers},
		"allowlist":       {page: "guides/staging.md", block: "only:", prelude: noServers},
		"attachments":     {page: "reference/email.md", block: "attachments:", prelude: noServers},
		"password reset":  {page: "guides/password-reset.md", block: "cp -R", prelude: noServers + "EXAMPLE=$EXAMPLES/password-reset"},
		"Supabase":        {page: "guides/identity-servers.md", block: "supabase/", prelude: noServers + "EXAMPLE=$EXAMPLES/identity-servers DATABASE_URL=a"},
		"Laravel":         {page: "guides/identity-servers.md", block: "laravel/", prelude: noServers + "EXAMPLE=$EXAMPLES/identity-servers"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			block := runbook{newHostTerminal(t)}.findPastedBlock(test.page, test.block)
			block.export("EXAMPLES", absoluteRepoPath(t, "examples"))
			block.wantSuccess(setUpProject + test.setup + "\n" + test.prelude)
			block.run(editTemplates)
			block.wantNoChange(func() {
				if out, _ := block.enter(test.prelude + "\n" + block.text); !strings.Contains(out, test.message) {
					t.Errorf("want an error with %q:\n%s", test.message, out)
				}
			})
		})
	}
}

// Blocks that look up an ID leave similar pauses and suppressions in effect.
func TestPaste_EndsOnlyItsOwnHolds(t *testing.T) {
	requireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	r.startNode()
	r.run("notifier pause -type order_shipped -why 'keep after ledger_rewound'")
	r.run("notifier suppress -address +15555550123 -evidence 'keep this number blocked'")
	r.run("notifier backup copy.db")
	r.stopNode()
	r.run("rm notifier.db* && mv copy.db notifier.db")
	r.startNode()

	if out := r.findPastedBlock("on-call.md", "notifier resume").wantSuccess(""); !strings.Contains(out, "resumed") {
		t.Errorf("want the restore's pause to end:\n%s", out)
	}
	r.wantOutput("notifier pauses", "keep after ledger_rewound")

	const failToSuppress = `notifier() { [ $1 != suppress ] && [ $1 != send ] && command notifier "$@"; }`
	r.findPastedBlock("guides/login-code.md", "unsuppress").wantFailure(failToSuppress, "unsuppress")
	r.wantOutput("notifier suppressions", "keep this number blocked")
}
