package sqlite

import (
	"fmt"
	"testing"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

func connectMemory(t *testing.T) *conn {
	t.Helper()
	c, err := openConn(":memory:", "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// The lookaside allocator does not run out with many cached statements.
func TestConn_LookasideSuffices(t *testing.T) {
	t.Parallel()
	c := connectMemory(t)
	if err := c.execScript(`CREATE TABLE t (a INTEGER PRIMARY KEY, b TEXT NOT NULL); CREATE INDEX t_b ON t (b)`); err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		if _, err := c.exec(fmt.Sprintf(`INSERT INTO t (a, b) VALUES (?, 'text %d')`, i), int64(i)); err != nil {
			t.Fatal(err)
		}
	}
	out, err := c.malloc(8)
	if err != nil {
		t.Fatal(err)
	}
	defer libc.Xfree(c.tls, out)
	if rc := sqlite3.Xsqlite3_db_status(c.tls, c.db, sqlite3.SQLITE_DBSTATUS_LOOKASIDE_MISS_FULL, out, out+4, 0); rc != sqlite3.SQLITE_OK {
		t.Fatal(c.resultError(rc))
	}
	if missed := *pointerAt[int32](out + 4); missed != 0 {
		t.Errorf("%d pieces came from elsewhere, since the stock was used up", missed)
	}
}

// Binding a different LIMIT does not prepare a statement again.
func TestConn_PreparedOnce(t *testing.T) {
	t.Parallel()
	c := connectMemory(t)
	if err := c.execScript(`CREATE TABLE t (a INTEGER PRIMARY KEY); INSERT INTO t VALUES (1), (2), (3)`); err != nil {
		t.Fatal(err)
	}
	const some = `SELECT a FROM t ORDER BY a LIMIT ?`
	for want := range int64(4) {
		got := int64(0)
		err := c.forEachRow(some, func(row) error { got++; return nil }, want)
		if err != nil || got != want {
			t.Errorf("LIMIT %d gave %d rows and the error %v", want, got, err)
		}
	}
	if again := sqlite3.Xsqlite3_stmt_status(c.tls, c.stmts[some].p, sqlite3.SQLITE_STMTSTATUS_REPREPARE, 0); again != 0 {
		t.Errorf("it was prepared %d times more", again)
	}
}
