package sqlite

import (
	"errors"
	"fmt"
	"time"
	"unsafe"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// conn is a connection with cached prepared statements. It is not safe for concurrent use. It bypasses the SQL driver,
// whose overhead (parameter names, a buffer per string, locking) would add a third to the cost of the roughly six short
// statements per delivery.
type conn struct {
	tls   *libc.TLS
	db    uintptr
	stmts map[string]*stmt
	// texts holds the string and blob arguments of the running statement, which SQLite reads in place.
	// Each statement rebinds all of its arguments before it runs.
	texts uintptr
	room  int
	// changed is true if a statement has modified a row since the field was cleared.
	changed bool
}

type stmt struct {
	p       uintptr
	columns int
}

// openConn opens a database file with the named VFS, or the default one if vfs is empty.
func openConn(path, vfs string) (*conn, error) {
	// No mutex is needed, because only one goroutine uses the connection.
	const flags = sqlite3.SQLITE_OPEN_READWRITE | sqlite3.SQLITE_OPEN_CREATE | sqlite3.SQLITE_OPEN_NOMUTEX
	c := &conn{tls: libc.NewTLS(), stmts: make(map[string]*stmt)}
	name, err := c.cString(path)
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	defer libc.Xfree(c.tls, name)
	layer := uintptr(0)
	if vfs != "" {
		if layer, err = c.cString(vfs); err != nil {
			return nil, errors.Join(err, c.close())
		}
		defer libc.Xfree(c.tls, layer)
	}
	out, err := c.malloc(int(unsafe.Sizeof(c.db)))
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	defer libc.Xfree(c.tls, out)
	rc := sqlite3.Xsqlite3_open_v2(c.tls, name, out, flags, layer)
	c.db = *pointerAt[uintptr](out) // most failures also return a handle, which has the error message
	if rc == sqlite3.SQLITE_OK {
		rc = sqlite3.Xsqlite3_extended_result_codes(c.tls, c.db, 1)
	}
	if rc == sqlite3.SQLITE_OK {
		rc = c.configureLookaside()
	}
	if rc == sqlite3.SQLITE_OK {
		rc = c.enableStablePlans()
	}
	if rc != sqlite3.SQLITE_OK {
		return nil, errors.Join(c.resultError(rc), c.close())
	}
	return c, nil
}

// configureLookaside enlarges the connection's lookaside allocator. Each execution makes about a dozen small
// allocations. Cached statements use up the default lookaside, and the general allocator is several
// times slower.
func (c *conn) configureLookaside() int32 {
	const size, pieces = 1200, 1000
	args := libc.NewVaList(uintptr(0), int32(size), int32(pieces))
	defer libc.Xfree(c.tls, args)
	return sqlite3.Xsqlite3_db_config(c.tls, c.db, sqlite3.SQLITE_DBCONFIG_LOOKASIDE, args)
}

// enableStablePlans makes query plans independent of argument values. Otherwise, SQLite would prepare a
// statement again whenever its LIMIT is bound.
func (c *conn) enableStablePlans() int32 {
	args := libc.NewVaList(int32(1), uintptr(0))
	defer libc.Xfree(c.tls, args)
	return sqlite3.Xsqlite3_db_config(c.tls, c.db, sqlite3.SQLITE_DBCONFIG_ENABLE_QPSG, args)
}

// prepare returns the cached statement for a query, and compiles it on first use.
func (c *conn) prepare(query string) (*stmt, error) {
	if s, ok := c.stmts[query]; ok {
		return s, nil
	}
	text, err := c.cString(query)
	if err != nil {
		return nil, err
	}
	defer libc.Xfree(c.tls, text)
	s, rest, err := c.prepareFirstStatement(text)
	if err == nil && rest != text+uintptr(len(query)) {
		err = errors.Join(errors.New("the query contains more than one statement"), c.finalize(s))
	}
	if err != nil {
		return nil, fmt.Errorf("prepare %.60q: %w", query, err)
	}
	c.stmts[query] = s
	return s, nil
}

// prepareFirstStatement prepares the first statement in text and returns the address of the remainder. If there is
// no statement, s.p is zero.
func (c *conn) prepareFirstStatement(text uintptr) (s *stmt, rest uintptr, err error) {
	const pointer = unsafe.Sizeof(text)
	out, err := c.malloc(2 * int(pointer))
	if err != nil {
		return nil, 0, err
	}
	defer libc.Xfree(c.tls, out)
	if rc := sqlite3.Xsqlite3_prepare_v2(c.tls, c.db, text, -1, out, out+pointer); rc != sqlite3.SQLITE_OK {
		return nil, 0, c.resultError(rc)
	}
	s = &stmt{p: *pointerAt[uintptr](out)}
	s.columns = int(sqlite3.Xsqlite3_column_count(c.tls, s.p))
	return s, *pointerAt[uintptr](out + pointer), nil
}

// execScript runs a sequence of statements without caching them.
func (c *conn) execScript(text string) error {
	at, err := c.cString(text)
	if err != nil {
		return err
	}
	defer libc.Xfree(c.tls, at)
	for end := at + uintptr(len(text)); at < end; {
		s, rest, err := c.prepareFirstStatement(at)
		if err != nil || s.p == 0 {
			return err
		}
		err = c.stepRows(s, func(row) error { return nil })
		if err := errors.Join(err, c.finalize(s)); err != nil {
			return err
		}
		at = rest
	}
	return nil
}

// exec runs a statement and returns how many rows it changed. Arguments are
// int64, string, bool, []byte or nil.
func (c *conn) exec(query string, args ...any) (int64, error) {
	s, err := c.prepare(query)
	if err != nil {
		return 0, err
	}
	if err := c.bindArgs(s, args); err != nil {
		return 0, err
	}
	rc := sqlite3.Xsqlite3_step(c.tls, s.p)
	for rc == sqlite3.SQLITE_ROW {
		rc = sqlite3.Xsqlite3_step(c.tls, s.p)
	}
	if rc != sqlite3.SQLITE_DONE {
		err := c.resultError(rc)
		sqlite3.Xsqlite3_reset(c.tls, s.p) // returns the same error
		return 0, err
	}
	n := int64(sqlite3.Xsqlite3_changes(c.tls, c.db))
	c.changed = c.changed || n > 0
	if rc := sqlite3.Xsqlite3_reset(c.tls, s.p); rc != sqlite3.SQLITE_OK {
		return 0, c.resultError(rc)
	}
	return n, nil
}

// forEachRow runs a query and passes every row to the callback, which must not run statements. The row is reused, but
// its strings and blobs may be retained.
func (c *conn) forEachRow(query string, each func(row) error, args ...any) error {
	s, err := c.prepare(query)
	if err != nil {
		return err
	}
	if err := c.bindArgs(s, args); err != nil {
		return err
	}
	return c.stepRows(s, each)
}

func (c *conn) stepRows(s *stmt, each func(row) error) error {
	var r row
	for {
		switch rc := sqlite3.Xsqlite3_step(c.tls, s.p); rc {
		case sqlite3.SQLITE_ROW:
			if r == nil {
				r = make(row, s.columns)
			}
			c.readRow(s, r)
			if err := each(r); err != nil {
				sqlite3.Xsqlite3_reset(c.tls, s.p)
				return err
			}
		case sqlite3.SQLITE_DONE:
			if rc := sqlite3.Xsqlite3_reset(c.tls, s.p); rc != sqlite3.SQLITE_OK {
				return c.resultError(rc)
			}
			return nil
		default:
			err := c.resultError(rc)
			sqlite3.Xsqlite3_reset(c.tls, s.p) // returns the same error
			return err
		}
	}
}

// queryRow returns the only row of a query, or nil when there is none.
func (c *conn) queryRow(query string, args ...any) (row, error) {
	var got row
	err := c.forEachRow(query, func(r row) error {
		got = append(got, r...)
		return nil
	}, args...)
	return got, err
}

// close frees the statements and the connection, which may be only partly open.
func (c *conn) close() error {
	var errs []error
	for _, s := range c.stmts {
		errs = append(errs, c.finalize(s))
	}
	clear(c.stmts)
	if rc := sqlite3.Xsqlite3_close_v2(c.tls, c.db); rc != sqlite3.SQLITE_OK {
		errs = append(errs, c.resultError(rc))
	}
	libc.Xfree(c.tls, c.texts)
	c.tls.Close()
	return errors.Join(errs...)
}

func (c *conn) finalize(s *stmt) error {
	if rc := sqlite3.Xsqlite3_finalize(c.tls, s.p); rc != sqlite3.SQLITE_OK {
		return c.resultError(rc)
	}
	return nil
}

// resultError converts a result code to an error with SQLite's message.
func (c *conn) resultError(rc int32) error {
	if rc == sqlite3.SQLITE_IOERR_SHMSIZE { // SQLite's message is only "disk I/O error"
		return fmt.Errorf("cannot extend the -shm file, usually because the disk is full (%d)", rc)
	}
	general := libc.GoString(sqlite3.Xsqlite3_errstr(c.tls, rc))
	if c.db != 0 {
		if detail := libc.GoString(sqlite3.Xsqlite3_errmsg(c.tls, c.db)); detail != general {
			return &connError{code: rc, message: general + ": " + detail}
		}
	}
	return &connError{code: rc, message: general}
}

// connError is an error that SQLite returned to a conn.
type connError struct {
	code    int32 // the extended result code
	message string
}

func (e *connError) Error() string { return fmt.Sprintf("%s (%d)", e.message, e.code) }

// row is one result row. The accessors return the zero value for NULL.
type row []value

// value is one column: an integer, string or blob. All fields are zero for NULL.
type value struct {
	i int64
	s string
	b []byte
}

func (r row) int(i int) int64 { return r[i].i }

func (r row) bool(i int) bool { return r[i].i != 0 }

func (r row) str(i int) string { return r[i].s }

func (r row) bytes(i int) []byte { return r[i].b }

func (r row) time(i int) time.Time { return fromMicros(r.int(i)) }
