package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	sqlite3 "modernc.org/sqlite/lib"

	"github.com/notifier/notifier/internal/storage/transfer"
)

var (
	errForeignCopy = errors.New("the copy is not a notifier ledger")
	errTornCopy    = errors.New("the copy's indexes do not match its tables, as when a running ledger is copied, so it may lack records; " +
		"restore another backup, or if you have none, first run: sqlite3 FILE REINDEX")
	errIncompleteCopy = errors.New("the copy lacks its -wal file, which has the latest commits; put that file beside the copy, and pass " +
		"the copy's name; if that file is lost and you have no other backup, first run: sqlite3 FILE 'PRAGMA application_id = 0'")
)

// stageCopy writes a verified, durable copy that has the form of Backup's output. The warning is for the operator.
func stageCopy(ctx context.Context, staged string, from, wal io.Reader) (warning string, err error) {
	if err := writeNewFile(staged, from); err != nil {
		return "", err
	}
	header, err := readCopyHeader(staged)
	if err != nil {
		return "", err
	}
	// A backup has no write-ahead log, so one that lies beside it belongs to another file.
	if wal != nil && header.usesLog() {
		if err := stageLog(ctx, staged, wal); err != nil {
			return "", err
		}
	}
	indexesMatch, err := verifyCopy(ctx, staged)
	if err != nil {
		return "", err
	}
	// Backup reads one snapshot, so its tables are consistent even if the ledger had a corrupt index, which it does not
	// check. In any other copy, a mismatch is the only sign that the file mixes old and new pages.
	if !indexesMatch && !header.isNewBackup() {
		return "", errTornCopy
	}
	c, err := openConn(staged, "")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	if err := markAsBackup(c); err != nil {
		return "", err
	}
	if !indexesMatch {
		return rebuildIndexes(ctx, c)
	}
	if wal == nil && header.usesLog() {
		return missingLogWarning, nil
	}
	return "", nil
}

// missingLogWarning is for a copy without needsLogMark, which looks the same whether or not its server had stopped.
const missingLogWarning = "this plain copy came without a -wal file; if the server was running or had crashed when it was made, " +
	"the latest commits are in that file, so put it beside the copy, and restore again by name"

// writeNewFile creates a private, durable file.
func writeNewFile(path string, content io.Reader) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if _, err := io.Copy(f, content); err != nil {
		return errors.Join(err, f.Close())
	}
	return errors.Join(f.Sync(), f.Close())
}

// readCopyHeader returns the header of a copy, and rejects a file that has none.
func readCopyHeader(path string) (header fileHeader, err error) {
	f, err := os.Open(path)
	if err != nil {
		return header, err
	}
	defer f.Close()
	n, err := io.ReadFull(f, header[:])
	switch {
	case errors.Is(err, io.EOF):
		return header, errors.New("the copy is empty")
	case !startsLikeSQLite(header[:n]):
		return header, errForeignCopy
	case errors.Is(err, io.ErrUnexpectedEOF):
		return header, withDamageAdvice(errDamaged, true)
	}
	return header, err
}

// verifyCopy returns an error unless this release can open the copy. It also reports whether the copy's indexes match its
// tables, which Open does not check.
func verifyCopy(ctx context.Context, path string) (indexesMatch bool, err error) {
	db, err := openReaders(path, "")
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, closeReaders(db)) }()
	err = verifyPages(ctx, db, path, fullCheck)
	indexesMatch = err == nil
	if errors.Is(err, errDamaged) {
		err = verifyPages(ctx, db, path, quickCheck)
	}
	if err != nil {
		return false, withDamageAdvice(err, true)
	}
	if isIncomplete, err := lacksLog(ctx, db, path); err != nil {
		return false, err
	} else if isIncomplete {
		return false, errIncompleteCopy
	}
	return indexesMatch, verifyCopySchema(ctx, db)
}

// verifyCopySchema rejects another program's database, a ledger that was moved to Postgres, one of a newer release, and
// one that lacks a table.
func verifyCopySchema(ctx context.Context, db *sql.DB) error {
	const query = `SELECT user_version FROM pragma_user_version, meta WHERE user_version > 0 AND ledger_id <> ''`
	var version int
	err := db.QueryRowContext(ctx, query).Scan(&version)
	lacksMeta := resultCode(err) == sqlite3.SQLITE_ERROR
	if lacksMeta || errors.Is(err, sql.ErrNoRows) {
		return fmt.Errorf("%w, or lacks its -wal file", errForeignCopy)
	}
	if err != nil {
		return err
	}
	move, err := readMove(ctx, db)
	if err != nil {
		return err
	}
	if move != (transfer.Move{}) {
		return move.Err()
	}
	migrations, err := fs.Glob(schema, "schema/*.sql")
	if err != nil {
		return err
	}
	if version > len(migrations) {
		return fmt.Errorf("the copy is from a newer release: %w", newerSchemaError(version, len(migrations)))
	}
	return verifyTables(ctx, db, migrations[:version])
}

// verifyTables rejects a copy that lacks a table which its migrations create.
func verifyTables(ctx context.Context, db *sql.DB, migrations []string) (err error) {
	c, err := openConn(":memory:", "")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	for _, name := range migrations {
		text, err := schema.ReadFile(name)
		if err != nil {
			return err
		}
		if err := c.execScript(string(text)); err != nil {
			return err
		}
	}
	return c.forEachRow(`SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite_%'`, func(r row) error {
		err := db.QueryRowContext(ctx, `SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?`, r.str(0)).Scan(new(int))
		if errors.Is(err, sql.ErrNoRows) {
			return fmt.Errorf("the copy lacks the table %s; restore another backup", r.str(0))
		}
		return err
	})
}

// markAsBackup makes the next Open pause sending. Leaving WAL mode moves the log's commits into the file.
func markAsBackup(c *conn) error {
	const mark = `PRAGMA synchronous = FULL; PRAGMA fullfsync = 1; PRAGMA journal_mode = DELETE; PRAGMA application_id = %d`
	return c.execScript(fmt.Sprintf(mark, backupMark))
}

// rebuildIndexes rebuilds every index from its table. A corrupt unique index can have admitted duplicate rows, and then
// stays as it was in the ledger: rejecting the copy would make every backup since the damage useless.
func rebuildIndexes(ctx context.Context, c *conn) (warning string, err error) {
	// As in the server, freed pages keep no personal data, and no temporary directory is needed.
	if err := c.execScript(`PRAGMA secure_delete = ON; PRAGMA temp_store = MEMORY`); err != nil {
		return "", err
	}
	var indexes, stillCorrupt []string
	err = c.forEachRow(`SELECT format('"%w"', name) FROM sqlite_schema WHERE type = 'index'`, func(r row) error {
		indexes = append(indexes, r.str(0))
		return nil
	})
	if err != nil {
		return "", err
	}
	for _, index := range indexes {
		if err := ctx.Err(); err != nil {
			return "", err
		}
		err := c.execScript(`REINDEX ` + index)
		if resultCode(err) == sqlite3.SQLITE_CONSTRAINT {
			stillCorrupt = append(stillCorrupt, index)
		} else if err != nil {
			return "", fmt.Errorf("rebuild the index %s: %w", index, err)
		}
	}
	const found = "the backup's indexes did not match its tables"
	const advice = "a faulty disk can have changed records too, so check the disk, and restore an earlier backup if records are wrong"
	if len(stillCorrupt) > 0 {
		return fmt.Sprintf("%s, and duplicate rows prevent rebuilding %s; %s", found, strings.Join(stillCorrupt, ", "), advice), nil
	}
	return found + ", and were rebuilt; " + advice, nil
}
