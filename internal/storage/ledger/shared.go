package ledger

import (
	"context"
	"time"
)

// Marker detects that the ledger has lost commits, for example after a restore. The
// ledger issues a mark, a string that identifies a recent commit. The caller stores the
// mark elsewhere and later checks that the ledger still contains that commit.
// SQLite has no second store and does not implement Marker.
type Marker interface {
	// Mark checks for lost commits. Its argument is a mark: a commit identifier that an
	// earlier call returned, on this or another node. An empty mark skips the check.
	//
	// known is true if the ledger still contains that commit, or if a ledger_rewound pause
	// has been resumed since. In that case Mark also returns the mark to store for the next
	// check. The mark changes only if this process has made another commit or a successful Probe. known is also
	// false if the ledger finds that it has lost a later commit of this process.
	Mark(ctx context.Context, was string) (is string, known bool, err error)
	// MarkState returns the ledger's state in relation to its marks, without issuing one.
	MarkState(ctx context.Context, was string) (MarkState, error)
	// MarksSince returns how many marks the ledger has issued after the given one. It returns 0 for a mark that is empty,
	// unrecognized or older than the last resume of a ledger_rewound pause.
	MarksSince(ctx context.Context, was string) (int64, error)
	// MarkPrecedes reports whether the mark a was issued before b, without such a resume between them.
	MarkPrecedes(a, b string) bool
	// NewestAcceptedAt returns when the newest notification was accepted, or zero if there is none.
	NewestAcceptedAt(ctx context.Context) (time.Time, error)
	// Used reports whether the ledger retains any accepted notification.
	Used(ctx context.Context) (bool, error)
	// Changes returns the number of database restarts and failovers detected. After each
	// one, the ledger stops granting leases and permits. To resume, the caller checks for
	// lost commits and passes the new count to Trust.
	Changes() int64
	Trust(changes int64)
}

// MarkState shows whether a ledger may be a restored backup or a copy.
type MarkState struct {
	// Loaded is true if the ledger was loaded from a dump, and has issued no mark since.
	Loaded bool
	// LacksMark is true if the ledger does not recognize the given mark.
	LacksMark bool
	// IssuedMark is true if the given mark is one of the last few that this ledger issued.
	IssuedMark bool
	// Paused is true if a ledger_rewound pause is active.
	Paused bool
}
