package postgres

import (
	"bytes"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/skew"
)

// watermarks holds, for each lane, the position at which this node's leases start. Each lease advances it. Unlike a
// floor, it follows the head of the lane closely, because leases are much more frequent than polls.
//
// A row can commit late, below the watermark, but not later than its statement timeout allows (Audit reports a missing
// timeout). So about once a second, a lease looks back as far as lateCommit requires, and once a minute it starts from
// the beginning.
type watermarks struct {
	mu sync.Mutex
	of map[int16]*watermark
	// sublanes groups the keys of the map above by base lane.
	sublanes map[notifier.Lane][]int16
}

type watermark struct {
	low        position
	near, full time.Time
	// lookbackCost is the cost of a lease that starts below the watermark.
	lookbackCost scanCost
}

const (
	nearEvery = time.Second
	fullEvery = time.Minute
	// lateCommit is statement_timeout plus a margin of ten seconds.
	lateCommit = 15 * time.Second
	// usualCommit is how long a row of later must have been due to become the watermark. Retries that are due at once
	// then need no lookback, unless their commit is slower than that.
	usualCommit = time.Second
)

func newWatermarks() watermarks {
	return watermarks{of: make(map[int16]*watermark), sublanes: make(map[notifier.Lane][]int16)}
}

func (w *watermarks) reset() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.of)
	clear(w.sublanes)
}

// leaseStart returns the position at which the lane's next lease starts. back reports whether it is below the watermark.
func (w *watermarks) leaseStart(base notifier.Lane, lane int16, polled *floors) (from position, back bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m, now := w.of[lane], time.Now()
	if m == nil {
		m = &watermark{full: now}
		w.of[lane], w.sublanes[base] = m, append(w.sublanes[base], lane)
	}
	switch {
	case now.Sub(m.full) >= fullEvery:
		m.full = now
		return from, true
	case now.Sub(m.near) >= max(nearEvery, m.lookbackCost.interval()) && m.low != position{}:
		m.near = now
		floor, hasFloor := polled.byLane[lane]
		return m.lookbackStart(floor.position, hasFloor), true
	}
	return m.low, false
}

// lookbackStart returns the lane's floor, which allows for late commits. Where there is none, or it is above the
// watermark, as after the clock was set back, the lookback starts lateCommit before the watermark.
func (m *watermark) lookbackStart(floor position, hasFloor bool) position {
	if !hasFloor || bytes.Compare(m.low.queued[:], floor.queued[:]) < 0 {
		floor.queued = ledger.Lowest(max(0, m.low.queued.Time().Add(-lateCommit).UnixMilli()))
	}
	if !hasFloor || m.low.waiting.isBefore(floor.waiting) {
		floor.waiting = waitingKey{due: m.low.waiting.due.Add(-lateCommit)}
	}
	return floor
}

// list returns the watermarks of a base lane and its sub-lanes.
func (w *watermarks) list(base notifier.Lane) map[int16]position {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := make(map[int16]position, len(w.sublanes[base]))
	for _, lane := range w.sublanes[base] {
		all[lane] = w.of[lane].low
	}
	return all
}

// recordLookback records the duration of a lease that started below the watermark.
func (w *watermarks) recordLookback(lane int16, began time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.of[lane]; m != nil {
		m.lookbackCost.record(time.Since(began))
	}
}

// recordLease moves a watermark after a lease at ledger time now. head has the first pending row of queue and the first
// due row of later that the lease found. Its IDs are zero where there was none.
func (w *watermarks) recordLease(lane int16, head position, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.of[lane]; m != nil {
		m.low = position{nextQueuedMark(m.low.queued, head.queued, now), nextWaitingMark(m.low.waiting, head.waiting, now)}
	}
}

func nextQueuedMark(low, head notifier.ID, now time.Time) notifier.ID {
	recent := now.Add(-lateCommit)
	switch {
	case skew.IsAhead(low.Time(), now):
		// The clock was set back, so the lease may have skipped rows.
		return notifier.ID{}
	case !head.IsZero() && !skew.IsAhead(head.Time(), now):
		// No pending row precedes the head. After a lookback, this can lower the watermark.
		return head
	case recent.After(low.Time()):
		// An accept in flight can still commit an ID of the recent past.
		return ledger.Lowest(recent.UnixMilli())
	}
	return low
}

// nextWaitingMark is like nextQueuedMark for the table later.
func nextWaitingMark(low, head waitingKey, now time.Time) waitingKey {
	recent := now.Add(-lateCommit)
	switch {
	case low.due.After(now):
		return waitingKey{}
	case !head.id.IsZero() && (now.Sub(head.due) >= usualCommit || head.isBefore(low)):
		return head
	case recent.After(low.due):
		return waitingKey{due: recent}
	}
	return low
}
