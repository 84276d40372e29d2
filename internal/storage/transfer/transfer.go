// Package transfer defines what the SQLite and Postgres ledgers exchange when a ledger moves from one to the other,
// and what the server needs to handle backups and restores.
package transfer

import (
	"context"
	"fmt"
	"time"
)

// Source is a ledger that no server has open.
type Source interface {
	// ID returns the ledger's ID.
	ID() string
	// Days returns the start of each UTC day in which a stored notification's ID was generated.
	Days(context.Context) ([]time.Time, error)
	// Tables lists the Postgres tables that the source fills.
	Tables() []string
	// Read passes the rows for one of them to use.
	Read(ctx context.Context, table string, use func(Rows) error) error
	// Move returns the last move recorded, or the zero Move.
	Move(context.Context) (Move, error)
	// RecordMove durably records a move. After that, no release can serve the ledger.
	RecordMove(context.Context, Move) error
	Close() error
}

// Rows iterates over the rows for a Postgres table.
type Rows struct {
	Columns []string
	// Next returns nil after the last row. Each value is nil, an int64, a string or a []byte, and the slice is reused. A
	// boolean is 0 or 1. A time is in Unix microseconds, 0 if it is unset, or Never.
	Next func() ([]any, error)
}

// Never is a deadline that is later than any real time.
const Never = int64(1) << 62

// Move records where a ledger went.
type Move struct {
	// Destination names the Postgres database, without credentials.
	Destination string
	// LedgerID is the ID that the destination has once the copy is committed.
	LedgerID string
	// Finished is true if the copy is known to be committed.
	Finished bool
}

// Err returns the error for any other use of the source.
func (m Move) Err() error {
	if m.Finished {
		return fmt.Errorf("the ledger was moved to %s: use that database, because this file would send its messages again", m.Destination)
	}
	return fmt.Errorf(`a move of the ledger to %s was interrupted: rerun "notifier migrate -from" with that database`, m.Destination)
}

// Options configures a move.
type Options struct {
	// Destination is as in Move.
	Destination string
	// Force ignores connections of nodes to the destination.
	Force bool
	// Progress receives the number of rows copied to a table so far. Calls are not concurrent.
	Progress func(table string, rows int64)
}
