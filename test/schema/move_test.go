package schema

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/storage/transfer"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// movedTo names the Postgres tables of the SQLite tables that have another name there.
var movedTo = map[string]string{"attempt": "attempt_end", "queue": "queue later", "attachment": "notification"}

// notMovedByName explains each SQLite table or column that a move skips or renames.
var notMovedByName = map[string]string{
	"directory":        "skipped: the sweep rebuilds the search index",
	"journal_state":    "skipped: the moved ledger has a new journal",
	"unjournaled":      "skipped: the moved ledger has a new journal",
	"meta":             "skipped: the moved ledger has a new ID",
	"probe":            "skipped: only the health check writes it",
	"retention_cursor": "skipped: retention starts again from the oldest notification",
	"queue.timed":      "skipped: it follows from the reason",

	"attachment.data":             "notification.attachment_data",
	"attachment.list":             "notification.attachments",
	"attempt.d":                   "nid and ordinal",
	"delivery.d":                  "nid and ordinal",
	"idem.n":                      "nid",
	"notification.n":              "nid",
	"notification.send_order":     "policy.send_order",
	"notification.policy_version": "policy.version",
	"notification.type":           "policy.type",
	"outcome.d":                   "nid and ordinal",
	"queue.d":                     "nid and ordinal",
	"queue.state":                 "queue.status, or a row in later",
	"terms.json":                  "terms.body",
}

// A move copies every SQLite table and column that is not listed above, and fills every column of its Postgres tables.
func TestMove_CoversTheSchema(t *testing.T) {
	t.Parallel()
	ctx, file, database := t.Context(), filepath.Join(t.TempDir(), "ledger.db"), servertest.SharedPostgres(t).Database(t)
	l, err := sqlite.Open(ctx, file)
	must(t, err)
	must(t, l.Close())
	var tables, columns []string
	db := openFile(t, file)
	rows, err := db.Query(`SELECT t.name, c.name FROM sqlite_schema t, pragma_table_info(t.name) c WHERE t.type = 'table' AND t.name NOT LIKE 'sqlite%'`)
	must(t, err)
	for rows.Next() {
		var table, column string
		must(t, rows.Scan(&table, &column))
		tables, columns = append(tables, table), append(columns, column)
	}
	must(t, cmp.Or(rows.Err(), db.Close()))

	source, err := sqlite.OpenExport(ctx, file)
	must(t, err)
	defer source.Close()
	_, err = postgres.Import(ctx, database, source, transfer.Options{Progress: func(string, int64) {}})
	must(t, err)
	copied, c := map[string][]string{}, connect(t, database)
	for _, table := range source.Tables() {
		must(t, source.Read(ctx, table, func(r transfer.Rows) error { copied[table] = r.Columns; return nil }))
		rows, _ := c.Query(ctx, `SELECT column_name FROM information_schema.columns WHERE table_schema = 'public' AND table_name = $1 AND column_name <> ALL ($2)`, table, copied[table])
		unfilled, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if must(t, err); len(unfilled) > 0 {
			t.Errorf("a move does not fill %v of the Postgres table %s: see internal/storage/sqlite/export_tables.go", unfilled, table)
		}
	}

	needed := map[string]bool{}
	for i, table := range tables {
		name := table + "." + columns[i]
		switch {
		case slices.ContainsFunc(strings.Fields(cmp.Or(movedTo[table], table)), func(to string) bool { return slices.Contains(copied[to], columns[i]) }):
		case notMovedByName[table] != "":
			needed[table] = true
		case notMovedByName[name] != "":
			needed[name] = true
		default:
			t.Errorf("a move loses %s: add its table to internal/storage/sqlite/export_tables.go, or list it as skipped in this test", name)
		}
	}
	for name := range notMovedByName {
		if !needed[name] {
			t.Errorf("%s is listed, but it is copied by name or does not exist", name)
		}
	}
}

// lockHog fills the lock table once a move has created the schema, which is faster than moving years of history.
type lockHog struct {
	transfer.Source
	conn *pgx.Conn
}

func (h lockHog) Days(ctx context.Context) ([]time.Time, error) {
	_, _ = h.conn.Exec(ctx, `SELECT pg_advisory_lock(-n) FROM generate_series(1, 1000000) n`) // it keeps its locks when it fails
	return h.Source.Days(ctx)
}

func TestMove_OutOfLocks(t *testing.T) {
	t.Parallel()
	ctx, file := t.Context(), filepath.Join(t.TempDir(), "ledger.db")
	database := servertest.NewPostgres(t).Database(t)
	l, err := sqlite.Open(ctx, file)
	must(t, err)
	must(t, l.Close())
	source, err := sqlite.OpenExport(ctx, file)
	must(t, err)
	defer source.Close()
	_, err = postgres.Import(ctx, database, lockHog{source, connect(t, database)}, transfer.Options{Progress: func(string, int64) {}})
	if err == nil || !strings.Contains(err.Error(), "raise max_locks_per_transaction") {
		t.Errorf("got %v, want an error that names the setting", err)
	}
}
