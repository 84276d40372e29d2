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

// A release must run on the next release's schema, because a node may restart after the migration but before its own
// binary is upgraded.
func TestOpen_OnTheSchemaOfTheNextRelease(t *testing.T) {
	t.Parallel()
	const lastRelease = 15 // the schema version of 0.22.0, which also opens the next one
	url := privateDatabase(t)
	var highest int
	if err := connectDirectly(t, url).QueryRow(t.Context(), `SELECT max(version) FROM schema_version WHERE version < 898`).Scan(&highest); err != nil || highest < lastRelease || highest > lastRelease+1 {
		t.Errorf("got version %d, %v; want %d or %d, on which the last release runs", highest, err, lastRelease, lastRelease+1)
	}
	execSQL(t, url, fmt.Sprintf(`INSERT INTO schema_version (version, name) VALUES (%d, 'first of the next'), (-99, 'second of the next')`, highest+1))
	openTestLedger(t, url)
	execSQL(t, url, fmt.Sprintf(`INSERT INTO schema_version (version, name) VALUES (%d, 'first of the one after')`, highest+2))
	if l, err := postgres.Open(t.Context(), url); !errors.Is(err, postgres.ErrSchema) {
		if err == nil {
			l.Close()
		}
		t.Errorf("got %v, want it refused: it is two releases ahead", err)
	}
	execSQL(t, url, `DELETE FROM schema_version WHERE version > 10 OR version < -11`)
	if l, err := postgres.Open(t.Context(), url); !errors.Is(err, postgres.ErrSchema) {
		if err == nil {
			l.Close()
		}
		t.Errorf("got %v, want it refused: a migration is missing", err)
	}
}

// A deployment that runs migrate before each start must survive a restart or rollback during an upgrade.
func TestMigrate_OnTheSchemaOfTheNextRelease(t *testing.T) {
	t.Parallel()
	const (
		nextVersion = `INSERT INTO schema_version (version, name) SELECT max(version) + 1, 'next' FROM schema_version WHERE version < 898`
		// The next release's migrate was interrupted before it had built this index on the partitions.
		nextSchema = nextVersion + `; INSERT INTO schema_version (version, name) VALUES (-99, 'second of the next');
			CREATE INDEX outcome_next ON ONLY outcome (finished_at)`
		// A row's xmin changes with each update.
		contents = `SELECT oid || ' ' || relname FROM pg_class WHERE relnamespace = 'public'::regnamespace
			UNION ALL SELECT oid || ' ' || xmin FROM pg_proc WHERE pronamespace = 'public'::regnamespace
			UNION ALL SELECT oid || ' ' || xmin FROM pg_trigger
			UNION ALL SELECT oid || ' ' || xmin FROM pg_constraint
			UNION ALL SELECT version || ' ' || xmin FROM schema_version
			UNION ALL SELECT secret::text FROM link_secret ORDER BY 1`
	)
	url := privateDatabase(t)
	captureEvents(t, url, true)
	execSQL(t, url, finishUpgradeSQL)
	execSQL(t, url, nextSchema)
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

	execSQL(t, url, nextVersion)
	if _, err := postgres.Migrate(t.Context(), url); !errors.Is(err, postgres.ErrSchema) || !strings.Contains(err.Error(), "upgrade notifier") {
		t.Errorf("two releases ahead: got %v, want ErrSchema with the advice to upgrade", err)
	}
}
