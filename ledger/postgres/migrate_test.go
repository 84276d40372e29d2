package postgres_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/notifier/notifier/ledger/postgres"
)

// A release must run on the next release's schema, because a node may restart after the migration but before its own
// binary is upgraded.
func TestOpen_OnTheSchemaOfTheNextRelease(t *testing.T) {
	t.Parallel()
	const lastRelease = 15 // the schema version of 0.7.0, which also opens the next one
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
