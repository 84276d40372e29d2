package sqlite

import (
	"context"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"
)

// errDamaged reports a ledger file that would silently lose data.
var errDamaged = errors.New("the file is truncated or malformed")

// withDamageAdvice adds the operator's next step to an errDamaged. Unlike a backup, a ledger that has been in use may
// hold the only copy of recent records.
func withDamageAdvice(err error, isBackup bool) error {
	switch {
	case !errors.Is(err, errDamaged):
		return err
	case isBackup:
		return fmt.Errorf("%w; restore another backup", err)
	}
	return fmt.Errorf(`%w; keep this ledger and your earlier backups, and follow "Damaged SQLite ledger" in docs/on-call.md`, err)
}

// verifyBeforeOpen checks the locked ledger file before SQLite writes to it. It reads every page only if the file
// is a backup that no server has opened yet, or if full is true.
func verifyBeforeOpen(ctx context.Context, f *os.File, full bool) error {
	var header fileHeader
	n, err := f.ReadAt(header[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if !startsLikeSQLite(header[:n]) {
		return nil // SQLite reports that the file is not a database
	}
	isNewBackup := header.isNewBackup()
	if isNewBackup && hasLog(f.Name()) {
		return foreignLogError(f.Name())
	}
	if header.applicationID() == needsLogMark && !hasLog(f.Name()) {
		return missingLogError(f.Name())
	}
	if !isNewBackup && !full {
		pageSize := int64(binary.BigEndian.Uint16(header[pageSizeOffset:]))
		return withDamageAdvice(verifyLength(f.Name(), pageSize), isNewBackup)
	}
	db, err := openReaders(f.Name(), "")
	if err != nil {
		return err
	}
	err = verifyPages(ctx, db, f.Name(), quickCheck)
	return errors.Join(withDamageAdvice(err, isNewBackup), db.Close())
}

func foreignLogError(path string) error {
	return fmt.Errorf("%s-wal belongs to the previous ledger and would corrupt this backup: move it and the -shm file away", path)
}

// fileHeader is the start of a SQLite file.
type fileHeader [100]byte

// isNewBackup reports whether the file is a backup that no server has opened yet.
func (h *fileHeader) isNewBackup() bool {
	return h.applicationID() == backupMark && !h.usesLog()
}

func (h *fileHeader) applicationID() uint32 { return binary.BigEndian.Uint32(h[applicationIDOffset:]) }

// usesLog reports whether the file is in WAL mode.
func (h *fileHeader) usesLog() bool { return h[journalModeOffset] != 1 }

// startsLikeSQLite reports whether a file that begins with these bytes can be a SQLite file, possibly a truncated one.
func startsLikeSQLite(start []byte) bool {
	const magic = "SQLite format 3"
	return strings.HasPrefix(magic, string(start[:min(len(start), len(magic))]))
}

// pageCheck is one of SQLite's consistency checks.
type pageCheck string

const (
	quickCheck pageCheck = "pragma_quick_check"
	// fullCheck also compares each index with its table, and is slower.
	fullCheck pageCheck = "pragma_integrity_check"
)

// verifyPages checks the length of a ledger file and the structure of all its tables and indexes.
func verifyPages(ctx context.Context, db *sql.DB, path string, check pageCheck) error {
	var pageSize int64
	var result string
	err := db.QueryRowContext(ctx, `SELECT * FROM pragma_page_size, `+string(check)+` LIMIT 1`).Scan(&pageSize, &result)
	if code := resultCode(err); code == sqlite3.SQLITE_CORRUPT || code == sqlite3.SQLITE_NOTADB {
		return fmt.Errorf("%w: %w", errDamaged, err)
	}
	if err == nil {
		err = verifyLength(path, pageSize)
	}
	if err == nil && result != "ok" {
		err = fmt.Errorf("%w: %q", errDamaged, result)
	}
	return err
}

// resultCode returns the primary SQLite result code of an error, or 0.
func resultCode(err error) int {
	if e, ok := errors.AsType[*sqlite.Error](err); ok {
		return e.Code() & 0xff
	}
	if e, ok := errors.AsType[*connError](err); ok {
		return int(e.code & 0xff)
	}
	return 0
}

// verifyLength rejects a file that ends within a page, which SQLite would pad with zeros. It accepts one whose
// write-ahead log may contain that page, after an interrupted checkpoint. It also accepts a torn first page that has a
// rollback journal, after a power cut during the ledger's creation.
func verifyLength(path string, pageSize int64) error {
	const minPageSize = 512
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.Size()%max(pageSize, minPageSize) == 0 || hasLog(path) {
		return nil
	}
	if info.Size() < pageSize && hasContent(path+"-journal") {
		return nil
	}
	return fmt.Errorf("%w: its %d bytes are not a whole number of pages", errDamaged, info.Size())
}

func hasLog(path string) bool { return hasContent(path + "-wal") }

func hasContent(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Size() > 0
}
