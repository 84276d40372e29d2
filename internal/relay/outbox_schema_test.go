package relay

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/client/outbox"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Roles belong to the whole server, so each case creates them in a transaction that it rolls back.
func TestOutboxSchema_Grants(t *testing.T) {
	t.Parallel()
	conn, err := pgx.Connect(t.Context(), servertest.SharedPostgres(t).Database(t))
	check(t, err)
	defer conn.Close(t.Context())
	page, err := os.ReadFile("../../docs/guides/outbox.md")
	check(t, err)
	manualStep := regexp.MustCompile("ALTER FUNCTION .*\nREVOKE .*").Find(page)

	createRole := func(name string) string {
		return "CREATE ROLE " + name + "; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO " + name + ";"
	}
	supabase := createRole("anon") + createRole("authenticated") + createRole("service_role") + outbox.Schema
	const (
		earlierGrants = "GRANT ALL ON notifier_outbox TO anon, authenticated;"
		trigger       = `CREATE TABLE orders (id int);
			CREATE FUNCTION notify_order() RETURNS trigger LANGUAGE plpgsql AS $$
			BEGIN INSERT INTO notifier_outbox (message) VALUES ('{}'); RETURN NEW; END $$;
			CREATE TRIGGER notify AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION notify_order();`
		placeOrder = "SET LOCAL ROLE authenticated; INSERT INTO orders VALUES (1); RESET ROLE;"
	)
	for name, tc := range map[string]struct{ script, want string }{
		"new table":          {supabase, "service_role"},
		"only anon":          {createRole("anon") + outbox.Schema, ""},
		"only authenticated": {createRole("authenticated") + outbox.Schema, ""},
		"existing table":     {supabase + earlierGrants + trigger + outbox.Schema + placeOrder, "anon authenticated service_role"},
		"the manual's step":  {supabase + earlierGrants + trigger + string(manualStep) + placeOrder, "service_role"},
	} {
		tx, err := conn.Begin(t.Context())
		check(t, err)
		var got string
		if _, err = tx.Exec(t.Context(), tc.script); err == nil {
			err = tx.QueryRow(t.Context(), `SELECT coalesce(string_agg(rolname, ' ' ORDER BY rolname), '') FROM pg_roles
				WHERE rolname IN ('anon', 'authenticated', 'service_role')
				AND has_table_privilege(oid, 'notifier_outbox', 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE, TRIGGER')`).Scan(&got)
		}
		if err != nil || got != tc.want {
			t.Errorf("%s: got access for %q and the error %v, want access for %q", name, got, err, tc.want)
		}
		check(t, tx.Rollback(t.Context()))
	}
}

func TestOutboxSchema_DoesNotWaitForInserts(t *testing.T) {
	t.Parallel()
	db := relaytest.NewPostgres(t)
	open, err := db.Pool.Begin(t.Context())
	check(t, err)
	defer open.Rollback(t.Context())
	_, err = open.Exec(t.Context(), `INSERT INTO notifier_outbox (message) VALUES ('{}')`)
	check(t, err)
	_, err = db.Pool.Exec(t.Context(), "SET LOCAL lock_timeout = '10s';"+outbox.Schema)
	check(t, err)
}

// The schema public, which is later in the search path, has an outbox with the index.
func TestOutboxSchema_RestoresMissingIndex(t *testing.T) {
	t.Parallel()
	db := relaytest.NewPostgres(t)
	_, err := db.Pool.Exec(t.Context(), `CREATE SCHEMA "My Shop"; SET LOCAL search_path = "My Shop", public;`+
		outbox.Schema+`DROP INDEX "My Shop".notifier_outbox_due;`+outbox.Schema)
	check(t, err)
	var indexes int
	check(t, db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM pg_indexes WHERE indexname = 'notifier_outbox_due'`).Scan(&indexes))
	if indexes != 2 {
		t.Errorf("got %d indexes, want one in each schema", indexes)
	}
}

// If the function cannot be changed, revoking the grants would fail the application's transactions.
func TestOutboxSchema_FailedStepKeepsGrants(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/guides/outbox.md")
	check(t, err)
	block := string(regexp.MustCompile("```sql\n([^`]*ALTER FUNCTION [^`]+)").FindSubmatch(page)[1])
	conn, err := pgx.Connect(t.Context(), servertest.SharedPostgres(t).Database(t))
	check(t, err)
	defer conn.Close(t.Context())
	_, err = conn.Exec(t.Context(), outbox.Schema+"GRANT INSERT ON notifier_outbox TO pg_monitor")
	check(t, err)

	for statement := range strings.Lines(strings.ReplaceAll(block, "anon, authenticated", "pg_monitor")) {
		_, _ = conn.Exec(t.Context(), statement) // psql also continues after an error
	}
	var granted bool
	check(t, conn.QueryRow(t.Context(), "SELECT has_table_privilege('pg_monitor', 'notifier_outbox', 'INSERT')").Scan(&granted))
	if !granted {
		t.Error("the grant was revoked although the function does not exist")
	}
}
