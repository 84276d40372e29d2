package sqlite

import (
	"context"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/transfer"
)

const (
	// backupMark is the application_id of a backup that no server has opened yet. A live ledger has 0.
	backupMark = 0x4e544642
	// These are offsets in SQLite's file header.
	pageSizeOffset      = 16
	journalModeOffset   = 18
	applicationIDOffset = 68
)

var errNoLedger = errors.New("the file is empty or not a notifier ledger")

// Backup writes a consistent copy of the ledger at path to w. It needs no temporary space and does not change the
// ledger, which another process can have open. It rejects a damaged ledger. While w blocks, the open snapshot makes the
// write-ahead log grow, which can fill the disk.
// The copy is marked, so that Open creates a notifier.PauseRewound.
func Backup(ctx context.Context, path string, w io.Writer) (err error) {
	if path, err = realPath(path); err == nil {
		_, err = os.Stat(path)
	}
	if err != nil {
		return err
	}
	if hasLog(path) && isNewBackup(ctx, path) {
		return foreignLogError(path)
	}
	db, err := openReaders(path, "")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	if err := verifyPages(ctx, db, path, quickCheck); err != nil {
		return withLockAdvice(withDamageAdvice(err, false), isOnNetworkShare(path))
	}
	if isIncomplete, err := lacksLog(ctx, db, path); err != nil {
		return err
	} else if isIncomplete {
		return missingLogError(path)
	}
	var version int
	if err := db.QueryRowContext(ctx, `PRAGMA user_version`).Scan(&version); err != nil {
		return err
	}
	if version == 0 {
		return errNoLedger
	}
	if m, err := readMove(ctx, db); err != nil {
		return err
	} else if m != (transfer.Move{}) {
		return m.Err()
	}
	// One statement reads one snapshot, which includes the commits in the write-ahead log.
	return new(yielder).queryEachRow(ctx, db, `SELECT pgno, data FROM sqlite_dbpage ORDER BY pgno`, func(scan func(...any) error) error {
		var number int64
		var page sql.RawBytes
		if err := scan(&number, &page); err != nil {
			return err
		}
		if number == 1 {
			page[journalModeOffset], page[journalModeOffset+1] = 1, 1 // reading the copy creates no write-ahead log
			binary.BigEndian.PutUint32(page[applicationIDOffset:], backupMark)
		}
		_, err := w.Write(page)
		return err
	})
}

// isNewBackup reports whether the main file is a backup that no server has opened yet. It reads through SQLite, because
// closing a descriptor of its own would drop the locks of a ledger that this process has open.
func isNewBackup(ctx context.Context, path string) bool {
	db, err := openWithoutLog(path)
	if err != nil {
		return false
	}
	defer db.Close()
	var page []byte
	if err := db.QueryRowContext(ctx, `SELECT data FROM sqlite_dbpage WHERE pgno = 1`).Scan(&page); err != nil {
		return false // a live ledger's main file can be unreadable without its log
	}
	return (*fileHeader)(page).isNewBackup()
}

// pauseIfBackup replaces a backup's mark with a pause, in one transaction.
func (w *writer) pauseIfBackup() error {
	r, err := w.queryRow(`PRAGMA application_id`)
	if err != nil || r.int(0) != backupMark {
		return err
	}
	if r, err = w.queryRow(newestSQL); err != nil {
		return err
	}
	var newest time.Time
	if r != nil {
		newest = idFromBytes(r.bytes(0)).Time()
	}
	// An active pause in the backup would not hold the send_first deliveries that were accepted after it began.
	p := transfer.RestorePause("notifier backup", "restored from a backup", newest)
	p.ID = notifier.PauseID(w.ids.nextID(w.now))
	if err := w.pauseOnce(p); err != nil {
		return fmt.Errorf("pause after a restore: %w", err)
	}
	return setApplicationID(w.conn, 0)
}

// PauseOnce creates a pause of an order with the given ID, unless an active or ended pause has that ID.
func (l *Ledger) PauseOnce(ctx context.Context, p notifier.Pause) error {
	return l.writeAndWait(ctx, func(w *writer) error { return w.pauseOnce(p) })
}

func (w *writer) pauseOnce(p notifier.Pause) error {
	const insert = `INSERT INTO pause (id, type, channel, account, tenant, send_order, cause, why, placed_by, since, until, resumed_at, released)
		VALUES (?, '', '', '', '', ?, ?, ?, ?, ?, 0, 0, 0) ON CONFLICT (id) DO NOTHING`
	_, err := w.exec(insert, p.ID, string(p.Order), string(p.Cause), p.Why, p.By, toMicros(w.now))
	return err
}

const newestSQL = `SELECT nid FROM notification WHERE n = (SELECT max(n) FROM notification)`

// NewestAcceptedAt returns when the newest notification was accepted, or zero if there is none.
func (l *Ledger) NewestAcceptedAt(ctx context.Context) (at time.Time, err error) {
	err = queryEachRow(ctx, l.reads, newestSQL, func(scan func(...any) error) error {
		var nid []byte
		err := scan(&nid)
		at = idFromBytes(nid).Time()
		return err
	})
	return at, err
}
