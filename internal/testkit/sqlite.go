package testkit

import (
	"context"
	"database/sql"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// emptyLedger holds the content of a migrated SQLite ledger.
var emptyLedger struct {
	once    sync.Once
	content []byte
	err     error
}

// LedgerFile returns the path of a new SQLite ledger that is already migrated, which saves most of the time to open
// it. Pass sqlite.Open as open.
func LedgerFile[L io.Closer, Option any](t testing.TB, open func(context.Context, string, ...Option) (L, error)) string {
	t.Helper()
	emptyLedger.once.Do(func() {
		path := filepath.Join(t.TempDir(), "template.db")
		l, err := open(t.Context(), path)
		if err == nil {
			err = l.Close()
		}
		if err == nil {
			emptyLedger.content, err = readWithoutIdentity(path)
		}
		emptyLedger.err = err
	})
	path := filepath.Join(t.TempDir(), "notifier.db")
	if err := errors.Join(emptyLedger.err, os.WriteFile(path, emptyLedger.content, 0o600)); err != nil {
		t.Fatalf("create a ledger file: %v", err)
	}
	return path
}

// readWithoutIdentity returns a ledger's content without its ID and link secret, so that each copy generates its own.
func readWithoutIdentity(path string) ([]byte, error) {
	db, err := sql.Open("sqlite", path)
	if err != nil {
		return nil, err
	}
	// Unlike the file itself, the result of VACUUM INTO includes the write-ahead log.
	_, err = db.Exec(`DELETE FROM meta; DELETE FROM link_secret; VACUUM INTO ?`, path+".copy")
	if err := errors.Join(err, db.Close()); err != nil {
		return nil, err
	}
	return os.ReadFile(path + ".copy")
}
