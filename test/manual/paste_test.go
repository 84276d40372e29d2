package manual

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// Commands that prepare a directory or a shell for a pasted block.
const (
	setUpProject  = "notifier init -smtp smtp://shop:secret@mail.invalid:587 -from you@example.com .\n"
	setUpPackage  = "notifier init etc/notifier\n"
	setUpPostgres = `printf 'ledger: postgres://node@db.invalid/notifier\nclaims: redis://redis.invalid\n' >etc/notifier/notifier.yaml`
	recordCLI     = `notifier() { record notifier "$@"; }; `
	invalidConfig = "mkdir -p etc/notifier && echo 'listn: {}' | tee notifier.yaml >etc/notifier/notifier.yaml"
	noServers     = `for name in notifier node psql docker kill sleep; do eval "$name() { :; }"; done; curl() { echo order-8; }; `
	editTemplates = `for file in templates/*/email.yaml; do echo '# edited' >>"$file"; done`
	secretFiles   = "touch events.secret twilio.secret AuthKey.p8 service-account.json"
)

type pasteFailure struct{ name, block, setup, prelude, message string }

// wantPastesStop checks that a block whose precondition or first command fails stops with an error, and changes nothing.
func wantPastesStop(t *testing.T, byPage map[string][]pasteFailure) {
	t.Helper()
	for page, failures := range byPage {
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

type repeatedPaste struct{ page, block, setup, prelude, message string }

// wantPastesRepeatable checks that a second run keeps the secrets and settings of the first, and the reader's edits.
func wantPastesRepeatable(t *testing.T, byName map[string]repeatedPaste) {
	t.Helper()
	for name, test := range byName {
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
	e2e.RequireFullRun(t)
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
