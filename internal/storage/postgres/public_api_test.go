package postgres_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const (
	supabaseDefaults = `ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO anon, authenticated;
		ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON SEQUENCES TO anon, authenticated;
		ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON FUNCTIONS TO anon, authenticated;`
	// earlierGrants are those that a ledger of 0.21.0 has on Supabase.
	earlierGrants = supabaseDefaults + `GRANT ALL ON ALL TABLES IN SCHEMA public TO anon, authenticated;
		GRANT ALL ON ALL SEQUENCES IN SCHEMA public TO anon, authenticated;
		GRANT ALL ON ALL FUNCTIONS IN SCHEMA public TO anon, authenticated;
		GRANT EXECUTE ON FUNCTION make_partitions, drop_partitions TO PUBLIC;`
	// openToAnon lists the tables, sequences and owner's functions that a public role can use.
	openToAnon = `SELECT relname::text FROM pg_class, unnest(ARRAY['anon', 'authenticated']) r WHERE relnamespace = 'public'::regnamespace AND CASE
			WHEN relkind = 'S' THEN has_sequence_privilege(r, oid, 'USAGE, SELECT, UPDATE')
			WHEN relkind IN ('r', 'p') THEN has_table_privilege(r, oid, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER') END
		UNION SELECT proname FROM pg_proc, unnest(ARRAY['anon', 'authenticated']) r WHERE prosecdef AND has_function_privilege(r, oid, 'EXECUTE') ORDER BY 1`
)

func mustMigrate(t *testing.T, url string) {
	t.Helper()
	if _, err := postgres.Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
}

// The subtests share a private server, because the roles' names are fixed.
func TestMigrate_RevokesPublicAccess(t *testing.T) {
	t.Parallel()
	server := servertest.NewPostgres(t)
	execSQL(t, server.URL(), `CREATE ROLE anon; CREATE ROLE authenticated; CREATE ROLE app LOGIN; CREATE ROLE apps;
		CREATE ROLE member LOGIN IN ROLE apps; CREATE ROLE backend LOGIN IN ROLE authenticated;
		CREATE ROLE authenticator LOGIN NOINHERIT IN ROLE anon, authenticated`)
	template := createMigratedDatabase(t, server)
	earlierLedger := func(t *testing.T, statements string) string {
		url, err := server.CopyDatabase(template)
		if err != nil {
			t.Fatal(err)
		}
		execSQL(t, url, `SELECT make_partitions(current_date, current_date);`+earlierGrants+statements)
		return url
	}
	wantOpen := func(t *testing.T, url string, want ...string) {
		t.Helper()
		if diff := cmp.Diff(append([]string{}, want...), selectStrings(t, url, openToAnon)); diff != "" {
			t.Errorf("the objects that public roles can use (-want +got):\n%s", diff)
		}
	}

	t.Run("new ledger with events and a later partition", func(t *testing.T) {
		url := server.Database(t)
		execSQL(t, url, supabaseDefaults+`CREATE TABLE product (name text)`)
		mustMigrate(t, url)
		if err := postgres.CaptureEvents(t.Context(), url, true); err != nil {
			t.Fatal(err)
		}
		acceptOne(t, openTestLedger(t, url), "a")
		wantOpen(t, url, "product")
	})
	t.Run("nodes keep the privileges that they had through a public role", func(t *testing.T) {
		url := earlierLedger(t, `GRANT ALL ON ALL TABLES IN SCHEMA public TO app, apps;
			GRANT EXECUTE ON FUNCTION erase_notifications, delete_expired_records TO app, apps`)
		mustMigrate(t, url)
		execSQL(t, url, `DROP ROLE member; CREATE ROLE member LOGIN IN ROLE apps`) // as a secrets manager does
		for _, login := range []string{"app", "member", "backend"} {
			l := openTestLedger(t, withUser(t, login, url))
			if missing, err := l.MissingGrants(t.Context()); err != nil || len(missing) > 0 {
				t.Errorf("%s lacks %q, %v", login, missing, err)
			}
			acceptOne(t, l, login)
		}
		execSQL(t, withUser(t, "app", url), `SELECT make_partitions(current_date + 30, current_date + 30)`)
		wantOpen(t, url)
		if _, err := connectDirectly(t, withUser(t, "authenticator", url)).Exec(t.Context(), `TABLE delivery`); !isPermissionDenied(err) {
			t.Errorf("the API's login reads deliveries: got %v, want permission denied", err)
		}
	})
	for name, c := range map[string]struct{ statements, login string }{
		"not the owner":             {`GRANT ALL ON ALL TABLES IN SCHEMA public TO app`, "app"},
		"the next release's schema": {`INSERT INTO schema_version (version, name) SELECT max(version) + 1, 'schema/next.sql' FROM schema_version`, ""},
	} {
		t.Run(name+" changes nothing", func(t *testing.T) {
			const state = `SELECT concat(relname, relacl) FROM pg_class WHERE relnamespace = 'public'::regnamespace
				UNION ALL SELECT concat(prosrc, proacl) FROM pg_proc WHERE prosecdef ORDER BY 1`
			url := earlierLedger(t, c.statements)
			before := selectStrings(t, url, state)
			if c.login != "" {
				url = withUser(t, c.login, url)
			}
			mustMigrate(t, url)
			if diff := cmp.Diff(before, selectStrings(t, url, state)); diff != "" {
				t.Errorf("privileges and functions (-before +after):\n%s", diff)
			}
		})
	}
}
