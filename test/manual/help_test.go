package manual

import (
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// TestExamples runs the example in each command's help, in the order listed.
func TestExamples(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	c := e2e.NewCLI(t, nil)
	var lines, afterStop []string
	for _, row := range regexp.MustCompile(`(?m)^  (\S+)`).FindAllStringSubmatch(c.MustRun("help"), -1) {
		name := row[1]
		_, example, ok := strings.Cut(c.MustRun("help", name), "\nexample:\n  ")
		if !ok {
			t.Fatalf("the help of %s has no example", name)
		}
		example, _, _ = strings.Cut(example, "\nenvironment:\n")
		example = strings.TrimSpace(example)
		switch name {
		case "bench": // saturates the machine for a minute
		case "setup-postgres": // needs another project; see TestNodesPage_TwoNodes
		case "fanout":
			lines = append(lines, `printf 'recipient,email,order_id\nu_7,bob@example.com,7\n' >orders.csv`, example)
		case "serve":
			lines = append(lines, example+" &", "SERVER_PID=$!")
		case "simulate":
			lines = append(lines, example+" &")
		case "restore":
			afterStop = append([]string{stopCommand, example}, afterStop...)
		case "keys": // the other examples would then need the key
			afterStop = append(afterStop, example)
		default:
			lines = append(lines, example)
		}
	}
	wantSent(t, newTerminal(t).runCommands(t, append(lines, afterStop...)))
}
