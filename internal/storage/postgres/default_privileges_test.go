package postgres_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Default privileges can give other roles access to every new table. roles.sql revokes it for the
// ledger's existing tables and future partitions, but not for unrelated tables.
func TestRoles_RevokeDefaultPrivileges(t *testing.T) {
	t.Parallel()
	const nothing = `SELECT 1`
	for name, c := range map[string]struct{ role, give string }{
		"default rights in the schema": {"test_anon",
			`ALTER DEFAULT PRIVILEGES FOR ROLE test_host IN SCHEMA public GRANT ALL ON TABLES TO test_anon;
			ALTER DEFAULT PRIVILEGES FOR ROLE test_host IN SCHEMA public GRANT ALL ON SEQUENCES TO test_anon;
			ALTER DEFAULT PRIVILEGES FOR ROLE test_host IN SCHEMA public GRANT ALL ON FUNCTIONS TO test_anon`},
		"default rights everywhere":    {"test_anon", `ALTER DEFAULT PRIVILEGES FOR ROLE test_host GRANT SELECT ON TABLES TO test_anon`},
		"default rights for everybody": {"test_other", `ALTER DEFAULT PRIVILEGES FOR ROLE test_host IN SCHEMA public GRANT SELECT, INSERT ON TABLES TO PUBLIC`},
		"rights to hand on":            {"test_anon", `ALTER DEFAULT PRIVILEGES FOR ROLE test_host IN SCHEMA public GRANT ALL ON TABLES TO test_anon WITH GRANT OPTION`},
		"no default rights":            {"test_other", nothing},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "default rights in the schema" {
				testkit.RequireThorough(t)
			}
			t.Parallel()
			database := servertest.SharedPostgres(t).Database(t)
			execSQL(t, database, createRoleSQL("test_host", "LOGIN CREATEROLE"))
			execSQL(t, database, createRoleSQL("test_anon", "LOGIN"))
			execSQL(t, database, createRoleSQL("test_other", "LOGIN"))
			execSQL(t, database, `DO $$ BEGIN EXECUTE format('ALTER DATABASE %I OWNER TO test_host', current_database()); END $$`)
			execSQL(t, database, `GRANT USAGE ON SCHEMA public TO test_anon, test_other`)
			execSQL(t, database, c.give)
			owner, other := withUser(t, "test_host", database), connectDirectly(t, withUser(t, c.role, database))
			execSQL(t, owner, `CREATE TABLE shop (a int); GRANT SELECT ON shop TO test_anon, test_other`)
			if _, err := postgres.Migrate(t.Context(), owner); err != nil {
				t.Fatal(err)
			}
			execSQL(t, owner, `SELECT make_partitions(current_date, current_date)`)
			open := strings.Contains(c.give, "test_anon") // Migrate itself revokes the access of PUBLIC
			if _, err := other.Exec(t.Context(), `SELECT 1 FROM notification`); isPermissionDenied(err) == open {
				t.Fatalf("before the roles are made: got %v", err)
			}
			audited := func(url string) string {
				weak, err := openTestLedger(t, url).Audit(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				return fmt.Sprint(weak)
			}
			if got := audited(owner); strings.Contains(got, "rights") != open {
				t.Errorf("before the roles are made: got %s", got)
			}
			node := nodeRoleURL(t, owner)
			if got := audited(owner) + audited(node); got != "[][]" {
				t.Errorf("after the roles are made: got %s, want nothing to be wrong", got)
			}
			execSQL(t, node, `SELECT make_partitions(current_date + 1, current_date + 1)`)

			const exposed = `SELECT count(*), coalesce(min(c.relname), '') FROM pg_class c WHERE c.relnamespace = 'public'::regnamespace AND c.relname <> 'shop'
				AND CASE c.relkind WHEN 'S' THEN has_sequence_privilege(c.oid, 'USAGE, SELECT, UPDATE')
					WHEN 'r' THEN has_table_privilege(c.oid, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER')
					WHEN 'p' THEN has_table_privilege(c.oid, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER') END`
			var n int
			var first string
			if err := other.QueryRow(t.Context(), exposed).Scan(&n, &first); err != nil || n > 0 {
				t.Errorf("%d tables of the ledger are open to %s, %s among them, %v", n, c.role, first, err)
			}
			for _, statement := range []string{
				`SELECT drop_partitions('2999-01-01')`, `SELECT make_partitions('2999-01-01', '2999-01-01')`, `SELECT secret FROM link_secret`,
				fmt.Sprintf(`SELECT 1 FROM notification_%s`, time.Now().UTC().AddDate(0, 0, 1).Format("20060102")),
			} {
				if _, err := other.Exec(t.Context(), statement); !isPermissionDenied(err) {
					t.Errorf("%s: got %v, want it refused for want of a right", statement, err)
				}
			}
			if _, err := other.Exec(t.Context(), `SELECT 1 FROM shop`); err != nil {
				t.Errorf("a table of somebody else's in the schema: %v", err)
			}
			acceptOne(t, openTestLedger(t, node), "a")
		})
	}
}
