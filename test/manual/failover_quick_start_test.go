package manual

import (
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// An account of the quick start becomes the backup of a primary that cannot log in. The status shows both attempts.
func TestFailover_InTheQuickStart(t *testing.T) {
	t.Parallel()
	const script = `config=$(awk '{ print } /^  email:/ {
  print "    broken: {smtp: \"smtp://127.0.0.1:2525\", tls: none, from: shop@example.com, failover: {to: main}}"
}' notifier.yaml) && printf '%s\n' "$config" >notifier.yaml
kill $SERVER_PID && wait $SERVER_PID
notifier serve &
SERVER_PID=$!
notifier send -type order_shipped -recipient u_42 -key order-6/shipped -to email=ann@example.com \
  -data order_id=6 -data carrier=DHL -wait 30s
notifier status -key order-6/shipped`
	const output = `email.broken  a…m  sent  1 request that may have arrived
  #1  …  not_sent (bad_credentials)  530 5.7.0 Must issue a STARTTLS command first
  #2  …  sent  via email.main  250 2.0.0 Ok: queued`
	term := startInstallation(t)
	quickStart := markedCommands(t, e2e.RepoPath("docs", "guides/quick-start.md"), "quick-start")
	term.runCommands(t, slices.DeleteFunc(quickStart, func(line string) bool { return !strings.HasPrefix(line, "notifier send") }))
	term.runExamples(t, []shellExample{{commands: e2e.SplitCommands(script), output: output}})
}
