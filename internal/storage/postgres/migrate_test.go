package postgres_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/transfer"
)

// addLaterMigration records a migration that this release does not have.
func addLaterMigration(t *testing.T, url string, oldestNode int) {
	t.Helper()
	execSQL(t, url, fmt.Sprintf(`INSERT INTO schema_version (version, name, oldest_node)
		SELECT max(version) + 1, 'schema/later.sql', %d FROM schema_version`, oldestNode))
}

// A release must run on the next release's schema, because a node may restart after the migration but before its own
// binary is upgraded.
func TestOpen_OnTheSchemaOfTheNextRelease(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	wantRejected := func(want string) {
		t.Helper()
		l, err := postgres.Open(t.Context(), url)
		if err == nil {
			l.Close()
		}
		if !errors.Is(err, postgres.ErrSchema) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want ErrSchema with %q", err, want)
		}
	}
	addLaterMigration(t, url, postgres.OldestNode)
	addLaterMigration(t, url, postgres.OldestNode)
	openTestLedger(t, url)
	addLaterMigration(t, url, 999)
	wantRejected("upgrade notifier")
	execSQL(t, url, `DELETE FROM schema_version WHERE version > 10`)
	wantRejected("notifier migrate")
}

// A deployment that runs migrate before each start must survive a restart or rollback during an upgrade.
func TestMigrate_OnTheSchemaOfTheNextRelease(t *testing.T) {
	t.Parallel()
	// A row's xmin changes with each update.
	const contents = `SELECT oid || ' ' || relname FROM pg_class WHERE relnamespace = 'public'::regnamespace
		UNION ALL SELECT oid || ' ' || xmin FROM pg_proc WHERE pronamespace = 'public'::regnamespace
		UNION ALL SELECT oid || ' ' || xmin FROM pg_trigger
		UNION ALL SELECT oid || ' ' || xmin FROM pg_constraint
		UNION ALL SELECT version || ' ' || xmin FROM schema_version
		UNION ALL SELECT secret::text FROM link_secret ORDER BY 1`
	url := privateDatabase(t)
	captureEvents(t, url, true)
	addLaterMigration(t, url, postgres.OldestNode)
	// The next release's migrate was interrupted before it had built this index on the partitions.
	execSQL(t, url, `CREATE INDEX outcome_next ON ONLY outcome (finished_at)`)
	before := selectStrings(t, url, contents)

	if applied, err := postgres.Migrate(t.Context(), url); err != nil || len(applied) > 0 {
		t.Errorf("got %q, %v; want nothing applied", applied, err)
	}
	captureEvents(t, url, true)
	if _, err := postgres.Import(t.Context(), url, nil, transfer.Options{}); !errors.Is(err, postgres.ErrSchema) {
		t.Errorf("move into the next schema: got %v, want ErrSchema", err)
	}
	if diff := cmp.Diff(before, selectStrings(t, url, contents)); diff != "" {
		t.Errorf("the ledger changed (-before +after):\n%s", diff)
	}

	addLaterMigration(t, url, 999)
	if _, err := postgres.Migrate(t.Context(), url); !errors.Is(err, postgres.ErrSchema) || !strings.Contains(err.Error(), "upgrade notifier") {
		t.Errorf("two releases ahead: got %v, want ErrSchema with the advice to upgrade", err)
	}
}
