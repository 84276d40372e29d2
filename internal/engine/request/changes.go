package request

import (
	"time"

	"github.com/notifier/notifier"
)

// ChangeQuery requests a page of the finished deliveries that have changed since a time.
type ChangeQuery struct {
	Tenant string
	// Types holds the patterns of the included types, or none for all types.
	Types []string
	// By is the author in the audit record.
	By    string
	Since time.Time
	// Cursor is the previous page's Next, or empty for the first page.
	Cursor string
}

// ChangePage is the result of a ChangeQuery.
type ChangePage struct {
	Deliveries []Record `json:"deliveries"`
	// Next is empty on the last page.
	Next string `json:"next_cursor"`
	// AsOf is the ledger's time before the page was read.
	AsOf time.Time `json:"as_of"`
	// RestoredAt is the time of the ledger's latest restore after ChangeQuery.Since, and GapStart is a time up to which
	// the restored ledger is complete. Only the first page has them.
	RestoredAt time.Time `json:"restored_at,omitzero"`
	GapStart   time.Time `json:"gap_start,omitzero"`
}

// ErrChangeCursor is the error for a malformed ChangeQuery.Cursor.
var ErrChangeCursor error = &notifier.Error{Code: notifier.CodeInvalid, Field: "cursor", Message: "must be the next_cursor of the previous page"}
