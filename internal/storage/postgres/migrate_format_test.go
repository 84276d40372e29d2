package postgres_test

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// formerDatabase returns a database with the last schema before 0029_format.sql.
func formerDatabase(t *testing.T) string {
	t.Helper()
	url := servertest.SharedPostgres(t).Database(t)
	if err := postgres.MigrateTo(t.Context(), connectDirectly(t, url), 28); err != nil {
		t.Fatal(err)
	}
	return url
}

// pollTable reads a table every second, as an idle node does, until the returned function is called.
func pollTable(t *testing.T, url, table string) (stop func()) {
	c := connectDirectly(t, url)
	stopped := make(chan struct{})
	var polling sync.WaitGroup
	polling.Go(func() {
		for {
			if _, err := c.Exec(context.Background(), `SELECT FROM `+table); err != nil {
				t.Errorf("read %s: %v", table, err)
			}
			select {
			case <-stopped:
				return
			case <-time.After(time.Second):
			}
		}
	})
	return func() {
		close(stopped)
		polling.Wait()
	}
}

func TestMigrate_WaitsForNodesToStop(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	url := formerDatabase(t)
	stopNode := pollTable(t, url, "q")
	applied, err := postgres.Migrate(t.Context(), url)
	stopNode()
	if !errors.Is(err, postgres.ErrNodesRunning) || len(applied) > 0 {
		t.Fatalf("got %q, %v; want ErrNodesRunning", applied, err)
	}

	// Neither an idle connection, such as a pooler's, nor a node of a ledger in another schema prevents the migration.
	execSQL(t, url, `CREATE SCHEMA other; CREATE TABLE other.q ()`)
	defer pollTable(t, url, "other.q")()
	if applied, err := postgres.Migrate(t.Context(), url); err != nil || len(applied) == 0 {
		t.Errorf("after the node has stopped: got %q, %v", applied, err)
	}
}

// The migration gives a node's role the privileges on new tables that deploy/roles.sql would, and gives a reader none to write.
func TestMigrate_GrantsPrivilegesOnNewTables(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	const privileges = `SELECT concat_ws(' ', grantee, table_name, privilege_type, column_name) FROM information_schema.column_privileges
		WHERE grantee = 'notifier_node' AND table_name IN ('account_sender', 'consent', 'tally', 'type_name', 'type_rename') ORDER BY 1`
	current := privateDatabase(t)
	nodeRoleURL(t, current)
	url := formerDatabase(t)
	execSQL(t, url, `GRANT SELECT, INSERT ON suppression TO notifier_node; GRANT SELECT ON suppression TO PUBLIC`)
	if _, err := postgres.Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(selectStrings(t, current, privileges), selectStrings(t, url, privileges)); diff != "" {
		t.Errorf("privileges (-roles.sql +migration):\n%s", diff)
	}
	if got := selectStrings(t, url, strings.Replace(privileges, "'notifier_node'", "'PUBLIC' AND privilege_type <> 'SELECT'", 1)); len(got) > 0 {
		t.Errorf("a reader got %q", got)
	}
}

// The Helm chart stops all pods before a migration if they are older than this version.
func TestOldestNode_MatchesTheChart(t *testing.T) {
	t.Parallel()
	helpers, err := os.ReadFile("../../../deploy/helm/notifier/templates/_helpers.tpl")
	if want := `"notifier.oldestNode" }}` + strconv.Itoa(postgres.OldestNode); err != nil || !strings.Contains(string(helpers), want) {
		t.Errorf("got %v, want the chart to contain %s", err, want)
	}
}
