package coord

import (
	"context"
	"time"

	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// All copies of a ledger use the same Redis keys, so that a restored backup finds its tombstones. If two copies are in
// service at once, such as production and a resumed staging dump, each skips the messages that the other has sent.
//
// The mark in Redis therefore doubles as a heartbeat, which costs no further command. The nodes of a ledger in normal
// service replace it about once a second, even when idle. They stop while their ledger is not writable, was just loaded
// from a dump, or has a ledger_rewound pause. If such a ledger sees the mark change, another copy must be running.

const (
	// heartbeatWait is how long the mark must stay unchanged for the heartbeat to have stopped. If the node that replaces
	// the mark stops, another takes over within two seconds.
	heartbeatWait = 3 * time.Second
	heartbeatPoll = 200 * time.Millisecond
)

// redisEvidence is what Redis shows about the original of a ledger that was loaded from a dump.
type redisEvidence int

const (
	redisNotRead    redisEvidence = iota
	noMark                        // Redis is new, has lost its data, or is unavailable
	originalRunning               // the heartbeat continues
	originalStopped               // Redis has the original's last mark
)

// step is what a node does next about the state of its ledger's marks.
type step int

const (
	// checkAndShareMark checks the mark, and stores the next one in Redis.
	checkAndShareMark step = iota
	// checkMarkOnly stores nothing in Redis. The ledger may be a copy, whose mark would pause the original.
	checkMarkOnly
	// readRedis gathers the redisEvidence, and decides again.
	readRedis
	// pauseUnverified and pauseCopy create a ledger_rewound pause, and continue with acknowledgeLoad.
	pauseUnverified
	pauseCopy
	// acknowledgeLoad ends the ledger's Loaded state, so that one dump causes one pause, and continues with checkMarkOnly.
	acknowledgeLoad
)

// decideStep decides whether a ledger pauses because it was loaded from a dump, and whether its marks go to Redis. A
// complete dump whose original has stopped is a planned move, and does not pause.
func decideStep(s ledger.MarkState, redis redisEvidence) step {
	switch {
	case s.Paused && s.Loaded:
		return acknowledgeLoad
	case s.Paused:
		return checkMarkOnly
	case !s.Loaded:
		return checkAndShareMark
	case s.LacksMark:
		return checkMarkOnly // which pauses, without waiting for the heartbeat
	case redis == redisNotRead:
		return readRedis
	case redis == noMark:
		return pauseUnverified
	case redis == originalRunning:
		return pauseCopy
	}
	return checkAndShareMark
}

// IsCopyRunning reports whether another copy of a paused ledger keeps the heartbeat, which can take heartbeatWait. It
// returns false if Redis is unavailable, so that an outage cannot prolong the pause. It is safe for concurrent use.
func (m *Monitor) IsCopyRunning(ctx context.Context) (bool, error) {
	d := &m.rewind
	mark, err := d.swapMark(ctx, "", "")
	if err != nil {
		return false, ctx.Err()
	}
	if foreign, err := d.isForeign(ctx, mark); err != nil || !foreign {
		return false, err
	}
	next, err := d.awaitHeartbeat(ctx, mark)
	if err != nil || next == mark {
		return false, ctx.Err()
	}
	// The new mark is this ledger's own after a concurrent resume.
	return d.isForeign(ctx, next)
}

// isForeign reports whether mark is set, and is none of the ledger's latest marks. Its errors are API errors.
func (d *rewindDetector) isForeign(ctx context.Context, mark string) (bool, error) {
	if mark == "" {
		return false, nil
	}
	state, err := d.readMarkState(ctx, mark)
	if err != nil {
		return false, store.ReadError(err)
	}
	return !state.IssuedMark, nil
}

// awaitHeartbeat returns the mark that replaces the given one in Redis, or the given one after heartbeatWait.
func (d *rewindDetector) awaitHeartbeat(ctx context.Context, mark string) (string, error) {
	for range heartbeatWait / heartbeatPoll {
		select {
		case <-time.After(heartbeatPoll):
		case <-ctx.Done():
			return "", ctx.Err()
		}
		if stored, err := d.swapMark(ctx, "", ""); err != nil || stored != mark {
			return stored, err
		}
	}
	return mark, nil
}

// readEvidence also updates d.newest.
func (d *rewindDetector) readEvidence(ctx context.Context) redisEvidence {
	if !d.readMark(ctx) {
		return noMark
	}
	next, err := d.awaitHeartbeat(ctx, d.newest)
	switch {
	case err != nil || next == "":
		return noMark
	case next == d.newest:
		return originalStopped
	}
	d.newest = next
	return originalRunning
}
