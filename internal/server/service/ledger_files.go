package service

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/notifier/notifier/ledger/sqlite"
)

// openUnlessEmpty opens or creates a SQLite ledger, but rejects a file without tables, which a failed backup leaves. An
// interrupted first start leaves one too, so a marker file exists while the ledger is created.
func openUnlessEmpty(ctx context.Context, path string) (*sqlite.Ledger, error) {
	marker := path + ".new"
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		_ = os.WriteFile(marker, nil, 0o600) // if this fails, so does Open
	} else if _, missing := os.Stat(marker); err == nil && missing != nil {
		if err := checkNotEmpty(path, info.Size()); err != nil {
			return nil, err
		}
	}
	l, err := sqlite.Open(ctx, path)
	if err == nil {
		_ = os.Remove(marker) // it exists only after a first start
	}
	return l, err
}

// checkNotEmpty returns an error if SQLite would take an existing file for a new database.
func checkNotEmpty(path string, size int64) error {
	const advice = "restore another backup, or delete the file to start a new ledger"
	// Until its first checkpoint, a ledger's file has only the header page. All tables are in the write-ahead log.
	const headerPageSize = 4096
	if size == 0 {
		return fmt.Errorf("the ledger %s is empty, like the output of a failed backup: %s", path, advice)
	}
	if size != headerPageSize {
		return nil
	}
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	if log, err := os.Stat(target + "-wal"); err == nil && log.Size() > 0 {
		return nil
	}
	return fmt.Errorf("the ledger %s is empty, like a copy without its write-ahead log: put %s-wal back, %s", path, target, advice)
}
