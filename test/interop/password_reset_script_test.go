//go:build interop

package interop

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// The example's test script can reuse its database. It rejects an application's database and an unset variable.
func TestPasswordResetScript(t *testing.T) {
	t.Parallel()
	example, err := filepath.Abs("../../examples/password-reset")
	if err != nil {
		t.Fatal(err)
	}
	block := markedBlocks(t, readText(t, filepath.Join(example, "README.md")), 1)[0]
	const mistakes = `notifier relay -schema | psql "$DATABASE_URL"
"$EXAMPLE/run_tests.sh" "$DATABASE_URL" 2>&1 | tail -1 | grep 'already has an outbox'
"$EXAMPLE/run_tests.sh" "" 2>&1 | tail -1 | grep usage`
	_, port, _ := net.SplitHostPort(testkit.FreeAddress(t))
	postgres := servertest.SharedPostgres(t)
	out := runShell(t, t.TempDir(), block+block+mistakes, "EXAMPLE="+example, "PORT="+port, "PYTHON="+findPython(t, "psycopg"),
		"TEST_DATABASE_URL="+postgres.Database(t), "DATABASE_URL="+postgres.Database(t))
	if strings.Count(out, "\nOK\n") != 2 {
		t.Errorf("want two passing runs:\n%s", out)
	}
}
