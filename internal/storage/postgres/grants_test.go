package postgres_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// MissingGrants reports nothing after roles.sql, and exactly the script's grants once they are revoked.
func TestMissingGrants_MatchRolesSQL(t *testing.T) {
	t.Parallel()
	owner := privateDatabase(t)
	l := openTestLedger(t, nodeRoleURL(t, owner))
	check := func(after string, want ...string) {
		t.Helper()
		got, err := l.MissingGrants(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))); diff != "" {
			t.Errorf("after %s, missingGrantsSQL and deploy/roles.sql differ (-want +got):\n%s", after, diff)
		}
	}
	check("roles.sql")

	const grantedSQL = `SELECT array(
		SELECT format('%s ON %s', privilege_type, relname) FROM pg_class, aclexplode(relacl) WHERE grantee = 'notifier_node'::regrole
		UNION ALL SELECT format('%s (%s) ON %s', privilege_type, attname, attrelid::regclass) FROM pg_attribute, aclexplode(attacl) WHERE grantee = 'notifier_node'::regrole
		UNION ALL SELECT format('%s ON %s', privilege_type, proname) FROM pg_proc, aclexplode(proacl) WHERE grantee = 'notifier_node'::regrole
		UNION ALL SELECT privilege_type || ' ON SCHEMA' FROM pg_namespace, aclexplode(nspacl) WHERE grantee = 'notifier_node'::regrole
		UNION ALL SELECT privilege_type || ' ON DATABASE' FROM pg_database, aclexplode(datacl) WHERE grantee = 'notifier_node'::regrole AND datname = current_database())`
	var granted []string
	if err := connectDirectly(t, owner).QueryRow(t.Context(), grantedSQL).Scan(&granted); err != nil {
		t.Fatal(err)
	}

	execSQL(t, owner, `REVOKE INSERT, UPDATE (since) ON suppression FROM notifier_node; REVOKE EXECUTE ON FUNCTION drop_partitions FROM notifier_node`)
	check("revoking three grants", "INSERT ON suppression", "UPDATE (since) ON suppression", "EXECUTE ON drop_partitions")

	execSQL(t, owner, `REVOKE USAGE ON SCHEMA public FROM notifier_node, PUBLIC;
		DO $$ BEGIN EXECUTE format('REVOKE CONNECT ON DATABASE %I FROM notifier_node, PUBLIC', current_database()); END $$`)
	check("revoking all access", granted...)
}
