package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"io"
)

var errStaleLog = errors.New("the -wal file is older than the copy or belongs to another ledger, and would undo commits; " +
	"move it away, or restore another backup")

// stageLog puts a copy's write-ahead log beside it, and rejects a log that does not continue the copy. SQLite applies any
// log to any file, so the only sign is that the ledger has less history with the log than without it.
func stageLog(ctx context.Context, staged string, wal io.Reader) (err error) {
	if err := writeNewFile(staged+"-wal", wal); err != nil {
		return err
	}
	alone, err := openWithoutLog(staged)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeReaders(alone)) }()
	withLog, err := openReaders(staged, "")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeReaders(withLog)) }()

	before, err := readProgress(ctx, alone)
	if err != nil {
		return nil // the tables are still in the log, or the schema is older than the query
	}
	after, err := readProgress(ctx, withLog)
	if err != nil || after.continues(before) {
		return nil // verifyCopy reports a ledger that cannot be read
	}
	// A file that was copied during a checkpoint is inconsistent without its log, so its progress means nothing.
	if verifyPages(ctx, alone, staged, quickCheck) != nil {
		return nil
	}
	return errStaleLog
}

// progress holds values that never decrease during a ledger's life.
type progress struct {
	ledgerID string
	// probes grows at every start of a server.
	probes int64
	// suppression, pause and notification are the greatest IDs so far.
	suppression, pause, notification string
}

func readProgress(ctx context.Context, db *sql.DB) (p progress, err error) {
	// Retention deletes only notifications that its cursor has reached.
	const query = `SELECT ledger_id,
		coalesce((SELECT max(n) FROM probe), 0),
		coalesce((SELECT max(id) FROM suppression), ''),
		coalesce((SELECT max(id) FROM pause), ''),
		max(hex((SELECT max(nid) FROM notification)), hex((SELECT max(nid) FROM retention_cursor)))
		FROM meta`
	err = db.QueryRowContext(ctx, query).Scan(&p.ledgerID, &p.probes, &p.suppression, &p.pause, &p.notification)
	return p, err
}

func (p progress) continues(earlier progress) bool {
	return p.ledgerID == earlier.ledgerID &&
		p.probes >= earlier.probes &&
		p.suppression >= earlier.suppression &&
		p.pause >= earlier.pause &&
		p.notification >= earlier.notification
}
