package manual

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// With an empty URL, psql would change the user's default database.
func TestOutboxPage_NeedsDatabaseURL(t *testing.T) {
	t.Parallel()
	const stubs = "psql() { echo connected; }; notifier() { :; }\n"
	checked := 0
	for _, command := range markedCommands(t, e2e.RepoPath("docs", "guides/outbox.md"), "outbox") {
		if !strings.Contains(command, "psql") {
			continue
		}
		checked++
		cmd := exec.Command("sh", "-c", stubs+command)
		cmd.Env = []string{"DATABASE_URL="}
		if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "DATABASE_URL") {
			t.Errorf("%s: got %q, %v; want an error that names the variable", command, out, err)
		}
	}
	if checked == 0 {
		t.Error("the page has no psql command")
	}
}
