package postgres

import (
	"bytes"
	"time"
)

// floors holds the result of this node's latest poll: for each busy lane, a position below which it has no pending row.
// The next poll starts there. A value is immutable.
//
// Rows are stamped with the time of their transaction, so a floor stays lateCommit behind the ledger's clock. In case a
// commit is later still, a poll starts from the beginning every fullPollEvery.
type floors struct {
	byLane map[int16]floor
	// changes is the value of Ledger.Changes for which the floors are valid. A failover can bring finished rows back.
	changes int64
	// at is the ledger's time of the poll, and took is the poll's duration.
	at   time.Time
	took time.Duration
	// fullAt is the local time at which the last poll from the beginning started.
	fullAt time.Time
}

type floor struct {
	position
	// busyPolls counts the polls that found deliveries in the lane.
	busyPolls int
}

const (
	// fullPollEvery leaves time to lease a row within a minute of its commit, however late that was.
	fullPollEvery = 45 * time.Second
	// An idle lane keeps its floor only if manyPolls have found it busy. Other lanes have few finished rows, and each
	// floor costs every poll some lookups.
	manyPolls = 10
	// pollNoise is how much the durations of equal polls may differ.
	pollNoise = 5 * time.Millisecond
)

// currentFloors returns the valid floors, which can be none.
func (l *Ledger) currentFloors() *floors {
	if f := l.floors.Load(); f != nil && f.changes == l.Changes() {
		return f
	}
	return &floors{changes: l.Changes()}
}

// raise returns the floors after a poll that began at the given local time, and found heads at the ledger's time now.
// full is true if the poll started from the beginning.
func (f *floors) raise(heads []laneHead, now, began time.Time, full bool) *floors {
	next := &floors{byLane: make(map[int16]floor, len(heads)), changes: f.changes, at: now, took: time.Since(began), fullAt: f.fullAt}
	if full {
		next.fullAt = began
	}
	isVacuumed := full && next.took < 2*f.took+pollNoise
	for _, h := range heads {
		raised := floor{position: positionAt(now.Add(-lateCommit)), busyPolls: f.byLane[h.id].busyPolls}
		if h.due != nil {
			raised.busyPolls++
		} else if isVacuumed || raised.busyPolls < manyPolls {
			continue
		}
		if first := h.first.queued; !first.IsZero() && bytes.Compare(first[:], raised.queued[:]) < 0 {
			raised.queued = first
		}
		if first := h.first.waiting; !first.id.IsZero() && first.isBefore(raised.waiting) {
			raised.waiting = first
		}
		next.byLane[h.id] = raised
	}
	return next
}
