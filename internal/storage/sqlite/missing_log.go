package sqlite

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/notifier/notifier/internal/text/shell"
)

// needsLogMark is the application_id of a main file that is incomplete without its write-ahead log.
const needsLogMark = 0x4e54464c

// markAsNeedingLog puts needsLogMark in the main file, and the commit that removes the mark in the log. Otherwise, a
// copy of a new ledger's main file would pass for a complete, empty ledger.
//
// The next checkpoint removes the mark from the main file, so later copies go undetected. A mark that lasted until Close
// would detect them, but would also reject a killed server's ledger once another program, such as the sqlite3 shell,
// has emptied the log.
func markAsNeedingLog(c *conn) error {
	r, err := c.queryRow(`PRAGMA application_id`)
	if err != nil {
		return err
	}
	switch r.int(0) {
	case backupMark: // only pauseIfBackup may remove it
		return nil
	case needsLogMark: // the previous start crashed between the two commits
		return setApplicationID(c, 0)
	}
	// After a complete checkpoint, the two commits are quick, and reuse the log's space even on a full disk.
	if !tryCheckpoint(c) {
		return nil
	}
	if err := setApplicationID(c, needsLogMark); err != nil {
		return err
	}
	tryCheckpoint(c)
	return setApplicationID(c, 0)
}

// tryCheckpoint reports whether it copied the whole log to the main file. A full disk or another program's read can
// prevent that, but must not prevent a start.
func tryCheckpoint(c *conn) bool {
	r, err := c.queryRow(`PRAGMA wal_checkpoint(PASSIVE)`)
	if err != nil {
		return false
	}
	isBusy := r.int(0) != 0
	return !isBusy && r.int(1) == r.int(2)
}

func setApplicationID(c *conn, id int) error {
	return c.execScript(fmt.Sprintf(`PRAGMA application_id = %d`, id))
}

// lacksLog reports whether the ledger at path, which db reads, was separated from its log.
func lacksLog(ctx context.Context, db *sql.DB, path string) (bool, error) {
	var id int
	err := db.QueryRowContext(ctx, `PRAGMA application_id`).Scan(&id)
	return id == needsLogMark && !hasLog(path), err
}

// missingLogError does not only advise a restore, because the file is newer than most backups. It is even complete if a
// start was killed between the commits of markAsNeedingLog, and another program then emptied the log.
func missingLogError(path string) error {
	return fmt.Errorf("the ledger lacks its write-ahead log, which has the latest commits: put %s-wal back; if that file is lost, "+
		"restore a newer backup, or start with -restored after you run: sqlite3 %s 'PRAGMA application_id = 0'", path, shell.Quote(path))
}
