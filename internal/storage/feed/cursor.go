package feed

import (
	"fmt"

	"github.com/notifier/notifier"
)

// Position identifies an event. A restored ledger reuses sequence numbers, so each event also
// has a random tag. The zero Position precedes a tenant's first event.
type Position struct{ Sequence, Tag int64 }

const positionFormat = "evt_%016x%016x"

// String returns the event ID, which is also its cursor.
func (p Position) String() string { return fmt.Sprintf(positionFormat, p.Sequence, p.Tag) }

// Cursors for the two ends of a feed.
const (
	Oldest = ""
	Latest = "latest"
)

// Bounds describes the retained part of a feed.
type Bounds struct {
	// Trimmed is the last deleted event.
	Trimmed Position
	Head    int64
}

// Seek validates a cursor and returns its position. tagOf returns the tag of a retained event
// from the same snapshot as b.
func (b Bounds) Seek(cursor string, tagOf func(sequence int64) (int64, error)) (p Position, err error) {
	switch {
	case cursor == Oldest, cursor == Latest && b.Head == b.Trimmed.Sequence, cursor == b.Trimmed.String():
		return b.Trimmed, nil
	case cursor == Latest:
		tag, err := tagOf(b.Head)
		return Position{b.Head, tag}, err
	}
	if _, err := fmt.Sscanf(cursor, positionFormat, &p.Sequence, &p.Tag); err != nil || p.Sequence < 0 || p.String() != cursor {
		return p, &notifier.Error{Code: notifier.CodeInvalid, Field: "cursor", Message: `must be a next_cursor, an event ID or "latest"`}
	}
	if p.Sequence < b.Trimmed.Sequence {
		return p, expiredCursorError("events after this cursor are past retention")
	}
	if p.Sequence > b.Trimmed.Sequence && p.Sequence <= b.Head {
		if tag, err := tagOf(p.Sequence); err != nil || tag == p.Tag {
			return p, err
		}
	}
	return p, expiredCursorError("the cursor belongs to another feed, or the ledger was restored from a backup")
}

func expiredCursorError(cause string) error {
	return &notifier.Error{Code: notifier.CodeCursorExpired, Field: "cursor", Message: cause + "; omit the cursor to restart from the oldest event"}
}

// Page returns the page for the events that were read after a position.
func (b Bounds) Page(after Position, events []notifier.Event) notifier.EventPage {
	if len(events) == 0 {
		return notifier.EventPage{Events: []notifier.Event{}, NextCursor: after.String()}
	}
	last := &events[len(events)-1]
	return notifier.EventPage{Events: events, NextCursor: last.ID, HasMore: last.Sequence < b.Head}
}
