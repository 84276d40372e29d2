package manual

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

func TestPasteStart_StopsAtFailure(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	wantPastesStop(t, map[string][]pasteFailure{
		"guides/going-live.md": {
			{name: "missing secret file", block: "mkdir /etc", setup: setUpProject + setUpPackage, message: "twilio.secret"},
			{name: "invalid configuration", block: "runuser", setup: invalidConfig, message: "listn"},
			{name: "invalid configuration at the launch", block: "/readyz", setup: invalidConfig, message: "listn"},
		},
		"guides/customer-webhooks.md": {
			{name: "no temporary directory", block: "mktemp", setup: "echo old >root.secret", prelude: brokenCommand("mktemp") + "cp() { :; }", message: "mktemp failed"},
			{name: "rejected URL", block: "app.py move", prelude: recordCLI + brokenCommand("python3"), message: "python3 failed"},
			{name: "no suppression", block: "unsuppress", prelude: `notifier() { [ $1 = redrive ] || { echo $1 failed >&2; false; }; }`, message: "unsuppress failed"},
			{name: "existing policy", block: "priority: bulk", setup: "mkdir policies && touch policies/customer_event.yaml policies/customer_import.yaml", message: "customer_import.yaml"},
		},
	})
}

func TestPasteStart_Twice(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	wantPastesRepeatable(t, map[string]repeatedPaste{
		"application key": {page: "guides/going-live.md", block: "-name shop", setup: setUpPackage, message: "already exists"},
		"production":      {page: "guides/going-live.md", block: "mkdir /etc", setup: setUpPackage + secretFiles, message: "exists"},
		"event handler":   {page: "guides/password-reset.md", block: "tenants:", prelude: noServers},
		"password reset":  {page: "guides/password-reset.md", block: "cp -R", prelude: noServers + "EXAMPLE=$EXAMPLES/password-reset"},
	})
}
