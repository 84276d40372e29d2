package sqlite

import (
	"database/sql"
	"path/filepath"
	"testing"
	"time"
	"unsafe"

	"modernc.org/libc"
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"github.com/notifier/notifier/internal/testkit/growth"
)

func TestGrowth(t *testing.T) {
	t.Parallel()
	growth.Run(t, func(t *testing.T, now func() time.Time) growth.Subject {
		l, err := Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"), WithClock(now))
		requireNoError(t, err)
		t.Cleanup(func() { requireNoError(t, l.Close()) })
		return growth.Subject{
			Ledger: l, KeysPerSweep: trimSlice,
			Analyze: func() {}, // the ledger never collects statistics
			Pages: func() (int, string) {
				return writerPageAccesses(t, l) + timelinePageAccesses(t, l) + readerPageAccesses(t, l.reads) + readerPageAccesses(t, l.urgentReads), ""
			},
		}
	})
}

func writerPageAccesses(t *testing.T, l *Ledger) (total int) {
	requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) (err error) {
		total, err = pageAccesses(w.conn)
		return err
	}))
	return total
}

func timelinePageAccesses(t *testing.T, l *Ledger) (total int) {
	for range readers {
		c := <-l.timelines
		defer func() { l.timelines <- c }()
		n, err := pageAccesses(c)
		requireNoError(t, err)
		total += n
	}
	return total
}

// pageAccesses returns and resets a connection's count of page cache hits and misses.
func pageAccesses(c *conn) (total int, err error) {
	const size = unsafe.Sizeof(int32(0))
	out, err := c.malloc(2 * int(size))
	if err != nil {
		return 0, err
	}
	defer libc.Xfree(c.tls, out)
	for _, counter := range []int32{sqlite3.SQLITE_DBSTATUS_CACHE_HIT, sqlite3.SQLITE_DBSTATUS_CACHE_MISS} {
		if rc := sqlite3.Xsqlite3_db_status(c.tls, c.db, counter, out, out+size, 1); rc != sqlite3.SQLITE_OK {
			return 0, c.resultError(rc)
		}
		total += int(*pointerAt[int32](out))
	}
	return total, nil
}

// readerPageAccesses does the same for the SQL driver's connections.
func readerPageAccesses(t *testing.T, db *sql.DB) (total int) {
	for range readers {
		c, err := db.Conn(t.Context())
		requireNoError(t, err)
		defer c.Close()
		for _, counter := range []sqlite.DBStatusOp{sqlite.DBStatusCacheHit, sqlite.DBStatusCacheMiss} {
			requireNoError(t, c.Raw(func(raw any) error {
				n, _, err := raw.(sqlite.DBStatus).Status(counter, true)
				total += n
				return err
			}))
		}
	}
	return total
}
