package postgres_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A role with access to the ledger is reported, unless the node gets its own access from that role.
func TestAudit_RightsOfTheNodesOtherRoles(t *testing.T) {
	t.Parallel()
	database := servertest.SharedPostgres(t).Database(t)
	execSQL(t, database, createRoleSQL("test_group", "NOLOGIN"))
	execSQL(t, database, createRoleSQL("test_project", "LOGIN CREATEROLE IN ROLE test_group"))
	execSQL(t, database, createRoleSQL("test_heir", "LOGIN IN ROLE test_group"))
	execSQL(t, database, createRoleSQL("test_member", "LOGIN NOINHERIT IN ROLE test_group"))
	execSQL(t, database, `DO $$ BEGIN EXECUTE format('ALTER DATABASE %I OWNER TO test_project', current_database()); END $$`)
	owner := withUser(t, "test_project", database)
	if _, err := postgres.Migrate(t.Context(), owner); err != nil {
		t.Fatal(err)
	}
	execSQL(t, owner, `GRANT ALL ON ALL TABLES IN SCHEMA public TO test_group, test_member;
		GRANT ALL ON ALL SEQUENCES IN SCHEMA public TO test_group, test_member;
		GRANT ALL ON ALL FUNCTIONS IN SCHEMA public TO test_group, test_member`)
	for login, want := range map[string]bool{"test_project": true, "test_member": true, "test_heir": false} {
		weak, err := openTestLedger(t, withUser(t, login, database)).Audit(t.Context())
		if err != nil || strings.Contains(fmt.Sprint(weak), "test_group") != want {
			t.Errorf("as %s: got %v, %v; want test_group reported: %t", login, weak, err, want)
		}
	}
}
