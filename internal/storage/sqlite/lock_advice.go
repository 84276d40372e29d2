package sqlite

import (
	"errors"
	"fmt"
	"syscall"

	sqlite3 "modernc.org/sqlite/lib"
)

// withLockAdvice adds the cause and the remedy to an error that a lock on the ledger file can explain. onShare is the
// result of isOnNetworkShare.
//
// NFS and SMB implement flock(2) as a lock on the file's whole byte range, so lockLedger blocks this process's own
// SQLite there. Locks on SMB are mandatory, and can also fail reads. An ErrLocked needs no advice, because it means
// that another notifier process has the ledger open.
func withLockAdvice(err error, onShare bool) error {
	const remedy = "move it to a local disk, or use Postgres"
	code := resultCode(err)
	lockFailed := code == sqlite3.SQLITE_BUSY || code == sqlite3.SQLITE_IOERR || errors.Is(err, syscall.ENOLCK)
	switch {
	case onShare && lockFailed:
		return fmt.Errorf("%w; a SQLite ledger cannot be on a network share (NFS or SMB): %s", err, remedy)
	case code == sqlite3.SQLITE_BUSY: // a virtual machine or FUSE can hide a share
		return fmt.Errorf("%w; close any other program that has the ledger open, such as the sqlite3 shell; "+
			"if there is none and the ledger is on a network share (NFS or SMB), %s", err, remedy)
	}
	return err
}
