package manual

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestPaste_BackupBeforeUpgrade(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	block := r.findPastedBlock("operations/upgrade.md", "notifier backup")
	block.wantFailure("mv notifier.db moved.db", "notifier.db")
	block.enter("mv moved.db notifier.db")
	r.startNode()
	block.wantSuccess("")
	block.wantFailure("", "exists")
}

// If the script that grants the privileges again cannot run, the reader's role keeps them.
func TestPaste_UndoEarlierRoles(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	r.useRedis(servertest.SharedRedis(t).URL())
	r.useNewPostgres()
	block := r.findPastedBlock("../CHANGELOG.md", "REVOKE SELECT")
	block.wantSuccess("")
	block.wantSuccess("")
	block.wantFailure("unset OWNER_URL", "OWNER_URL")
	block.wantFailure("unset DEPLOY", "DEPLOY")
	block.wantFailure("DEPLOY=missing", "missing/roles.sql")
	r.wantOutput(`psql -At "$OWNER_URL" -c "SELECT has_table_privilege('notifier_reader', 'outcome', 'SELECT')"`, "t")
}
