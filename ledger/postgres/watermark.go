package postgres

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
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
}

type watermark struct {
	low               notifier.ID
	moved, near, full time.Time
	// took is the duration of the last lease that started below the watermark. Such leases are slow
	// while dead entries accumulate, and then become less frequent.
	took time.Duration
}

const (
	watermarkEvery = 200 * time.Millisecond
	nearEvery      = time.Second
	fullEvery      = time.Minute
	// lateCommit is statement_timeout plus a margin of ten seconds.
	lateCommit = 15 * time.Second
)

func newWatermarks() watermarks { return watermarks{of: make(map[int16]*watermark)} }

// leaseStart returns the ID at which the lane's next lease starts. move reports whether the watermark is due for an
// update, and back whether the returned ID is below the watermark.
func (w *watermarks) leaseStart(lane int16) (from notifier.ID, move, back bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m, now := w.of[lane], time.Now()
	if m == nil {
		m = &watermark{full: now}
		w.of[lane] = m
	}
	if move = now.Sub(m.moved) >= watermarkEvery; move {
		m.moved = now
	}
	switch {
	case now.Sub(m.full) >= fullEvery:
		m.full = now
		return from, move, true
	case now.Sub(m.near) >= max(nearEvery, scanIntervalFactor*m.took) && !m.low.IsZero():
		m.near = now
		return lowestID(m.low.Time().Add(-lateCommit)), move, true
	}
	return m.low, move, false
}

func (w *watermarks) list() (lanes []int16, lows [][16]byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for lane, m := range w.of {
		lanes, lows = append(lanes, lane), append(lows, m.low)
	}
	return lanes, lows
}

// recordLookback records the duration of a lease that started below the watermark.
func (w *watermarks) recordLookback(lane int16, took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.of[lane]; m != nil {
		m.took = took
	}
}

func (w *watermarks) advanceTo(lane int16, low notifier.ID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.of[lane]; m != nil && string(low[:]) > string(m.low[:]) {
		m.low = low
	}
}

// lowestID returns the smallest ID with the given timestamp.
func lowestID(t time.Time) notifier.ID {
	id := notifier.NewID(t, 0, [8]byte{})
	id[6], id[8] = 0, 0
	return id
}

// updateWatermark advances a lane's watermark to its first row or, if it is empty, to the lowest ID that an
// accept in flight could still commit.
func (l *Ledger) updateWatermark(ctx context.Context, lane int16, from notifier.ID) error {
	const (
		first = `SELECT nid FROM q WHERE lane = $1 AND nid >= $2 ORDER BY nid, ch LIMIT 1`
		now   = `SELECT ` + sqlNow
	)
	var low [16]byte
	err := l.hot.QueryRow(ctx, first, lane, [16]byte(from)).Scan(&low)
	if errors.Is(err, pgx.ErrNoRows) {
		var at time.Time
		if err = l.hot.QueryRow(ctx, now, l.clockArgument()).Scan(&at); err == nil {
			low = lowestID(at.Add(-lateCommit))
		}
	}
	if err != nil {
		return err
	}
	l.watermarks.advanceTo(lane, low)
	return nil
}
