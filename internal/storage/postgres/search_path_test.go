package postgres_test

import (
	"os"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// wantMigrateAndOpenError checks that both Migrate and Open reject a URL.
func wantMigrateAndOpenError(t *testing.T, url, want string) {
	t.Helper()
	_, migrateErr := postgres.Migrate(t.Context(), url)
	l, openErr := postgres.Open(t.Context(), url)
	if openErr == nil {
		l.Close()
	}
	for name, err := range map[string]error{"migrate": migrateErr, "open": openErr} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error containing %q", name, err, want)
		}
	}
}

// The schema's name requires quoting, and roles.sql runs without a search path.
func TestSearchPath_LedgerOutsidePublic(t *testing.T) {
	t.Parallel()
	const parameter = "&search_path=%22My-Ledger%22"
	server := servertest.SharedPostgres(t)
	database := server.Database(t)
	owner := database + parameter
	wantMigrateAndOpenError(t, owner, "CREATE SCHEMA")
	execSQL(t, database, `CREATE SCHEMA "My-Ledger"`)
	if _, err := postgres.Migrate(t.Context(), owner); err != nil {
		t.Fatal(err)
	}
	// An existing ledger takes precedence over an earlier schema on the path.
	captureEvents(t, database+"&search_path=public,%22My-Ledger%22", true)
	node := nodeRoleURL(t, database) + parameter
	l := openTestLedger(t, node) // creates partitions
	deliverBatches(t, l, "direct", notifier.OrderClaimFirst)
	checkInvariants(t, l)
	if weak, err := l.Audit(t.Context()); err != nil || len(weak) > 0 {
		t.Errorf("audit: got %v, %v; want no weaknesses", weak, err)
	}

	session := servertest.NewPgBouncer(t, server, "pool_mode = session")
	if applied, err := postgres.Migrate(t.Context(), session.URL(owner)); err != nil || len(applied) > 0 {
		t.Errorf("migrate with session pooling: got %q, %v; want nothing to do", applied, err)
	}
	deliverBatches(t, openTestLedger(t, session.URL(node)), "session", notifier.OrderClaimFirst)
	wantMigrateAndOpenError(t, servertest.NewPgBouncer(t, server, "pool_mode = transaction").URL(owner), "ALTER ROLE")
	execSQL(t, database, `DO $$ BEGIN EXECUTE format('ALTER ROLE test_node IN DATABASE %I SET search_path = "My-Ledger"', current_database()); END $$`)
	deliverBatches(t, openTestLedger(t, servertest.NewPgBouncer(t, server, "pool_mode = transaction").URL(node)), "transaction", notifier.OrderClaimFirst)

	const inPublic = `SELECT (SELECT count(*) FROM pg_class WHERE relnamespace = 'public'::regnamespace)
		+ (SELECT count(*) FROM pg_proc WHERE pronamespace = 'public'::regnamespace)`
	var n int
	if err := connectDirectly(t, database).QueryRow(t.Context(), inPublic).Scan(&n); err != nil || n > 0 {
		t.Errorf("got %d objects in public, %v; want none", n, err)
	}
}

func TestRoles_RequireOneLedger(t *testing.T) {
	t.Parallel()
	roles, err := os.ReadFile("../../../deploy/roles.sql")
	if err != nil {
		t.Fatal(err)
	}
	database := servertest.SharedPostgres(t).Database(t)
	wantError := func(want string) {
		t.Helper()
		if _, err := connectDirectly(t, database).Exec(t.Context(), string(roles)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error containing %q", err, want)
		}
	}
	wantError("notifier migrate")
	for _, schema := range []string{"a", "b"} {
		execSQL(t, database, "CREATE SCHEMA "+schema)
		if _, err := postgres.Migrate(t.Context(), database+"&options=-csearch_path%3D"+schema); err != nil {
			t.Fatal(err)
		}
	}
	wantError("schemas a, b")
	acceptOne(t, openTestLedger(t, nodeRoleURL(t, database+"&options=-csearch_path%3Db")), "key")
}

func TestOpen_RequiresUTF8(t *testing.T) {
	t.Parallel()
	server := servertest.SharedPostgres(t)
	for _, encoding := range []string{"LATIN1", "SQL_ASCII"} {
		name := strings.ToLower(encoding)
		execSQL(t, server.URL(), "DROP DATABASE IF EXISTS "+name)
		execSQL(t, server.URL(), "CREATE DATABASE "+name+" ENCODING '"+encoding+"' LOCALE 'C' TEMPLATE template0")
		wantMigrateAndOpenError(t, strings.Replace(server.URL(), "/postgres?", "/"+name+"?", 1), encoding+", but must be UTF8")
	}
}
