// Package journal defines the journal: a log outside the ledger, from which a restored ledger gets back its latest sends
// and choices. A choice is a decision such as an opt-out, a cancellation, an erasure or a pause.
//
// The journal can veto a send, but never authorizes one. Repeating or reordering its records changes nothing. A journal
// that lost its tail looks like a quiet service, so it never ends the pause of a restore.
//
// This package has the formats and the journal's files. Package repair writes and replays the journal, and package
// redisjournal stores it in Redis.
package journal

import (
	"context"
	"errors"
	"time"
)

// A Part is one sequence of entries.
type Part string

const (
	// PartSends holds permits, the final results of calls, receipts that change a route, and entity versions.
	PartSends Part = "sends"
	// PartChoices holds encrypted [Choices].
	PartChoices Part = "choices"
	// PartUnstored holds each encrypted [Unstored] choice until the ledger has it.
	PartUnstored Part = "unstored"
)

// These limit the age of entries. A full journal drops its oldest sends, and then its oldest choices.
const (
	SendsKept   = 8 * 24 * time.Hour
	ChoicesKept = 35 * 24 * time.Hour
)

// DefaultMaxSize is the highest default of journal.max_size.
const DefaultMaxSize = 256_000_000

// unstoredShare is the fraction of the journal's size that PartUnstored may use, so that an outage cannot displace the rest.
const unstoredShare = 4

// MaxUnstored returns the limit of PartUnstored in a journal of the given size.
func MaxUnstored(maxSize int64) int64 { return maxSize / unstoredShare }

// A Position orders the entries of all parts. It is the journal's time in Unix microseconds, except that it never repeats
// or decreases. A position from a lost journal is therefore still comparable.
type Position int64

// Time returns about when p was issued.
func (p Position) Time() time.Time { return time.UnixMicro(int64(p)).UTC() }

// Head is the state of a journal. Last is zero if the journal does not exist.
type Head struct {
	// Start is the position after which no entry was dropped, and Last is the latest position.
	Start, Last Position
	// Beat is the position of the last heartbeat, which shows that a node was using the ledger.
	Beat Position
	// Mark is the latest position that a SQLite ledger has committed. A ledger with an earlier one has been rewound.
	Mark Position
	// Now is the journal's clock.
	Now time.Time
}

// Log stores a journal. It is safe for concurrent use. A call that fails may still have taken effect.
type Log interface {
	// Append adds an entry.
	Append(ctx context.Context, part Part, data []byte) (Position, error)
	// Read calls yield for the entries after a position, oldest first. data is valid only during the call. If it had to
	// skip entries, Read finishes and returns ErrDamaged.
	Read(ctx context.Context, part Part, after Position, yield func(at Position, data []byte) error) error
	// DeleteUnstored removes an entry of PartUnstored, if it exists.
	DeleteUnstored(ctx context.Context, at Position) error
	// Head writes nothing.
	Head(ctx context.Context) (Head, error)
	// Beat records a heartbeat and drops old entries. It returns the value of Head.Last before the call, and a new position
	// that follows all entries. Only files store a mark.
	Beat(ctx context.Context, mark Position) (previous, now Position, err error)
}

// Store returns a ledger's journal with the given name. See State.Name.
type Store func(name string) Log

var (
	// ErrUnreachable marks an outage of the journal's server, which the engine reports in any case.
	ErrUnreachable = errors.New("the journal is unreachable")
	// ErrDamaged reports that some entries are unreadable.
	ErrDamaged = errors.New("the journal is damaged")
	// ErrFull reports that PartUnstored has reached its limit.
	ErrFull = errors.New("too many choices are waiting for the ledger")
)

// Budget keeps a journal from growing while its disk or server is crowded. The zero value is ready for use.
type Budget struct {
	// frozen is the limit since the crowding began, or zero.
	frozen int64
}

// minCrowdedShare is the fraction of its limit that a journal may always use. Many disks are crowded for years.
const minCrowdedShare = 16

// IsCrowded reports whether three quarters of a capacity are used. A capacity of zero is unknown or unlimited.
func IsCrowded(used, capacity uint64) bool { return capacity > 0 && used >= capacity/4*3 }

// MinSize returns the size that a journal may have however crowded its disk or server is.
func MinSize(maxSize int64) int64 { return maxSize / minCrowdedShare }

// Limit returns the size to which a journal that has size bytes is trimmed.
func (b *Budget) Limit(maxSize, size int64, crowded bool) int64 {
	if !crowded {
		b.frozen = 0
		return maxSize
	}
	if b.frozen == 0 {
		b.frozen = max(size, MinSize(maxSize))
	}
	return min(b.frozen, maxSize)
}
