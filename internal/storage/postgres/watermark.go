package postgres

import (
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/skew"
)

// watermarks holds, for each lane, an ID at or below all of its pending rows. Leases start there, to skip the
// dead index entries at the head of the queue, which accumulate while any long transaction blocks
// vacuum. Each lease advances the watermark.
//
// An accept can commit late, with an ID below the watermark, but not later than its statement timeout
// allows (Audit reports a missing timeout). So about once a second, a lease starts lateCommit earlier,
// and once a minute it starts from the beginning.
type watermarks struct {
	mu sync.Mutex
	of map[int16]*watermark
	// sublanes groups the keys of the map above by base lane.
	sublanes map[notifier.Lane][]int16
}

type watermark struct {
	low        notifier.ID
	near, full time.Time
	// lookbackCost is the cost of a lease that starts below the watermark.
	lookbackCost scanCost
}

const (
	nearEvery = time.Second
	fullEvery = time.Minute
	// lateCommit is statement_timeout plus a margin of ten seconds.
	lateCommit = 15 * time.Second
)

func newWatermarks() watermarks {
	return watermarks{of: make(map[int16]*watermark), sublanes: make(map[notifier.Lane][]int16)}
}

// leaseStart returns the ID at which the lane's next lease starts. back reports whether it is below the watermark.
func (w *watermarks) leaseStart(base notifier.Lane, lane int16) (from notifier.ID, back bool) {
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
	case now.Sub(m.near) >= max(nearEvery, m.lookbackCost.interval()) && !m.low.IsZero():
		m.near = now
		return ledger.Lowest(m.low.Time().Add(-lateCommit).UnixMilli()), true
	}
	return m.low, false
}

// list returns the watermarks of a base lane and its sub-lanes.
func (w *watermarks) list(base notifier.Lane) (lanes []int16, lows [][16]byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, lane := range w.sublanes[base] {
		lanes, lows = append(lanes, lane), append(lows, w.of[lane].low)
	}
	return lanes, lows
}

// recordLookback records the duration of a lease that started below the watermark.
func (w *watermarks) recordLookback(lane int16, began time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.of[lane]; m != nil {
		m.lookbackCost.record(time.Since(began))
	}
}

// recordLease moves a watermark after a lease at ledger time now. head is the first pending row that the lease found,
// or zero.
func (w *watermarks) recordLease(lane int16, head notifier.ID, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m := w.of[lane]
	if m == nil {
		return
	}
	recent := now.Add(-lateCommit)
	switch {
	case skew.IsAhead(m.low.Time(), now):
		// The clock was set back, so the lease may have skipped rows.
		m.low = notifier.ID{}
	case !head.IsZero() && !skew.IsAhead(head.Time(), now):
		// No pending row precedes the head. After a lookback, this can lower the watermark.
		m.low = head
	case recent.After(m.low.Time()):
		// An accept in flight can still commit an ID of the recent past.
		m.low = ledger.Lowest(recent.UnixMilli())
	}
}
