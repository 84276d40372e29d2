package schema

import (
	"database/sql"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	_ "modernc.org/sqlite"

	"github.com/notifier/notifier/internal/storage/sqlite"
)

func TestSQLite(t *testing.T) {
	t.Parallel()
	migrated := filepath.Join(t.TempDir(), "migrated.db")
	l, err := sqlite.Open(t.Context(), migrated)
	must(t, err)
	must(t, l.Close())
	dump := dumpSQLite(t, openFile(t, migrated))
	compareDump(t, "sqlite", dump)

	// The dump is valid SQL, and creates the schema that it describes.
	empty := openFile(t, filepath.Join(t.TempDir(), "empty.db"))
	_, err = empty.Exec("BEGIN;\n" + dump + "COMMIT;")
	must(t, err)
	if diff := cmp.Diff(dump, dumpSQLite(t, empty)); diff != "" {
		t.Errorf("the dump creates another schema (-migrated +restored):\n%s", diff)
	}
}

func openFile(t *testing.T, path string) *sql.DB {
	t.Helper()
	db, err := sql.Open("sqlite", path)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

var sqlComment = regexp.MustCompile(`--.*`)

// dumpSQLite reformats the statements that SQLite stores, in which added columns are appended to the last line.
func dumpSQLite(t *testing.T, db *sql.DB) string {
	t.Helper()
	rows, err := db.Query(`SELECT type = 'table', name, sql FROM sqlite_schema WHERE name NOT LIKE 'sqlite%' ORDER BY tbl_name, type <> 'table', name`)
	must(t, err)
	defer rows.Close()
	var tables []table
	for rows.Next() {
		var isTable bool
		var name, statement string
		must(t, rows.Scan(&isTable, &name, &statement))
		statement = strings.Join(strings.Fields(sqlComment.ReplaceAllString(statement, "")), " ")
		if !isTable {
			last := &tables[len(tables)-1]
			last.Indexes = append(last.Indexes, statement)
			continue
		}
		start, end := strings.Index(statement, "("), strings.LastIndex(statement, ")")
		tables = append(tables, table{Name: name, Items: splitList(statement[start+1 : end]), Options: strings.TrimSpace(statement[end+1:])})
	}
	must(t, rows.Err())
	return render(t, "sqlite", tables)
}

// splitList splits SQL at the commas outside parentheses.
func splitList(list string) (items []string) {
	item := ""
	for part := range strings.SplitSeq(list, ",") {
		if item += part; strings.Count(item, "(") > strings.Count(item, ")") {
			item += ","
			continue
		}
		items, item = append(items, strings.TrimSpace(item)), ""
	}
	return items
}
