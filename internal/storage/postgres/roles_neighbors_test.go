package postgres_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// selectStrings returns the rows of a query with one text column.
func selectStrings(t *testing.T, url, query string) (rows []string) {
	t.Helper()
	if err := connectDirectly(t, url).QueryRow(t.Context(), "SELECT array("+query+")").Scan(&rows); err != nil {
		t.Fatal(err)
	}
	return rows
}

// An application shares the ledger's database, schema and owner. None of its privileges change.
func TestRoles_ChangeOnlyTheLedger(t *testing.T) {
	t.Parallel()
	nodeRoleURL(t, pooledDatabase(t)) // creates the group roles
	execSQL(t, servertest.SharedPostgres(t).URL(), createRoleSQL("test_shop", "LOGIN"))
	owner := privateDatabase(t)
	execSQL(t, owner, `GRANT CREATE ON SCHEMA public TO PUBLIC;
		ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO test_shop;
		ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT INSERT ON TABLES TO test_shop;
		CREATE TABLE shop_orders (id serial);
		CREATE VIEW shop_report AS TABLE shop_orders;
		CREATE TABLE shop_outbox (id int);
		GRANT SELECT ON shop_outbox TO notifier_node`)
	const privileges = `SELECT concat(relname, relacl) FROM pg_class WHERE relname LIKE 'shop%'
		UNION ALL SELECT defaclacl::text FROM pg_default_acl ORDER BY 1`
	before := selectStrings(t, owner, privileges)

	nodeRoleURL(t, owner)
	if diff := cmp.Diff(before, selectStrings(t, owner, privileges)); diff != "" {
		t.Errorf("the application's privileges (-before +after):\n%s", diff)
	}
	execSQL(t, withUser(t, "test_shop", owner), `CREATE TEMPORARY TABLE basket (item int); CREATE TABLE shop_stock (item int)`)
}

// The lists of tables and functions in roles.sql are complete.
func TestRoles_CoverTheWholeLedger(t *testing.T) {
	t.Parallel()
	owner := privateDatabase(t)
	if err := postgres.CaptureEvents(t.Context(), owner, true); err != nil {
		t.Fatal(err)
	}
	execSQL(t, owner, `UPDATE pg_proc SET proacl = NULL WHERE pronamespace = 'public'::regnamespace`) // as after pg_restore --no-acl
	nodeRoleURL(t, owner)
	hidden := selectStrings(t, owner, `SELECT relname || '.' || attname FROM pg_class JOIN pg_attribute ON attrelid = oid WHERE relnamespace = 'public'::regnamespace
		AND relkind IN ('r', 'p', 'v') AND NOT relispartition AND attnum > 0 AND NOT attisdropped
		AND NOT has_column_privilege('notifier_reader', oid, attnum, 'SELECT') ORDER BY 1`)
	want := strings.Fields(`delivery.content dictionary.content fanout.fingerprint link_secret.one link_secret.secret
		notification.attachment_data notification.fingerprint notification.parts`)
	if diff := cmp.Diff(want, hidden); diff != "" {
		t.Errorf("the columns that readers cannot read (-want +got):\n%s", diff)
	}
	execSQL(t, owner, `ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO notifier_reader; SELECT make_partitions(current_date + 30, current_date + 30)`)
	readable := selectStrings(t, owner, `SELECT relname::text FROM pg_class WHERE relname LIKE 'delivery%'
		AND CASE relkind WHEN 'r' THEN has_column_privilege('notifier_reader', oid, 'content', 'SELECT') END`)
	if len(readable) > 0 {
		t.Errorf("readers can read the content of %q", readable)
	}
	callable := selectStrings(t, owner, `SELECT proname::text FROM pg_proc WHERE prosecdef AND has_function_privilege('public', oid, 'EXECUTE')`)
	if len(callable) > 0 {
		t.Errorf("every role can execute %q", callable)
	}
}

// Migrate and roles.sql only add lines to make_partitions, so they cannot undo a migration of that function.
func TestRoles_ExtendMakePartitions(t *testing.T) {
	t.Parallel()
	const definition = `SELECT pg_get_functiondef('make_partitions'::regproc)`
	owner := privateDatabase(t)
	migrated := selectStrings(t, owner, definition)[0]
	execSQL(t, owner, `ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO PUBLIC`)
	mustMigrate(t, owner)
	byMigrate := selectStrings(t, owner, definition)[0]
	nodeRoleURL(t, owner)
	byRoles := selectStrings(t, owner, definition)[0]
	for file, rest := range map[string]string{"private_partitions.sql": byMigrate, "deploy/roles.sql": byRoles} {
		for line := range strings.Lines(migrated) {
			var found bool
			if _, rest, found = strings.Cut(rest, line); !found {
				t.Fatalf("make_partitions in %s lacks the line %q", file, line)
			}
		}
	}
	mustMigrate(t, owner)
	if got := selectStrings(t, owner, definition)[0]; got != byRoles {
		t.Errorf("Migrate replaced the function of deploy/roles.sql with:\n%s", got)
	}
}

// Nodes can create temporary tables, but the functions that run as the owner never use them.
func TestRoles_TemporaryTablesShadowNothing(t *testing.T) {
	t.Parallel()
	node := nodeRoleURL(t, privateDatabase(t))
	execSQL(t, node, `CREATE TEMPORARY TABLE notification (wrong int);
		CREATE TEMPORARY TABLE later (wrong int);
		CREATE TEMPORARY TABLE held_day (wrong int);
		SELECT make_partitions('2020-01-01', '2020-01-01');
		SELECT erase_notifications(ARRAY[gen_random_uuid()], now(), true);
		SELECT delete_expired_records('2020-01-02', now(), 1);
		SELECT drop_partitions('2020-01-02')`)
	_, err := connectDirectly(t, node).Exec(t.Context(), `CREATE TEMPORARY TABLE evidence_20200101 (nid uuid);
		SELECT make_partitions('2020-01-01', '2020-01-01')`)
	if err == nil || !strings.Contains(err.Error(), "has the name of a partition") {
		t.Errorf("got %v, want the temporary table to be rejected", err)
	}
}
