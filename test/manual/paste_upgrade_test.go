package manual

import (
	"testing"

	"github.com/google/go-cmp/cmp"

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

// The upgrade repeats the setup's migration, whose tests therefore cover both.
func TestUpgradePage_MigratesLikeTheSetup(t *testing.T) {
	t.Parallel()
	setup := markedCommands(t, e2e.RepoPath("docs", "operations/nodes.md"), "migrate")
	upgrade := markedCommands(t, e2e.RepoPath("docs", "operations/upgrade.md"), "migrate")
	if diff := cmp.Diff(setup, upgrade); diff != "" {
		t.Errorf("commands (-nodes.md +upgrade.md):\n%s", diff)
	}
}

// If the script that grants the privileges again cannot run, the reader's role keeps them.
func TestPaste_UndoEarlierRoles(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	r.useRedis(servertest.SharedRedis(t).URL())
	r.useNewPostgres()
	r.follow("operations/nodes.md", "migrate")
	block := r.findPastedBlock("../CHANGELOG.md", "REVOKE SELECT")
	block.wantSuccess("")
	block.wantSuccess("")
	block.wantFailure("unset OWNER_URL", "OWNER_URL")
	block.wantFailure("unset DEPLOY", "DEPLOY")
	block.wantFailure("DEPLOY=missing", "missing/roles.sql")
	r.wantOutput(`psql -At "$OWNER_URL" -c "SELECT has_table_privilege('notifier_reader', 'outcome', 'SELECT')"`, "t")
}
