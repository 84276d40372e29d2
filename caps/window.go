package caps

import (
	"slices"
	"time"
)

// This file implements the sliding window of one in-memory frequency cap counter. Times
// are durations since the store was created.

// name is a 128-bit hash of a string. Each store uses random seeds, so callers cannot
// craft collisions.
type name [2]uint64

// window holds the recent sends of one frequency cap counter.
type window struct {
	// units is sorted by time, oldest first.
	units []unit
	// span is how long sends are retained. Caps with different windows can share this
	// counter, so span is the longest of their windows.
	span time.Duration
}

// unit is one send. It counts once against a cap, even if it goes to several
// destinations (holders), such as a recipient's devices.
type unit struct {
	name name
	// at is the most recent time that this send was counted for any of its destinations.
	at       time.Duration
	holdings []holding
}

// holding records when a send was counted for one destination (holder). If another
// destination is refunded, the send's time is recomputed from the remaining holdings.
type holding struct {
	holder name
	at     time.Duration
}

// inWindow reports whether a timestamp is inside the window that ends now. The window's start
// is exclusive.
func inWindow(at, now, span time.Duration) bool { return at > now-span }

// countedUnits returns the sends inside the window that ends now, oldest first.
func (w *window) countedUnits(now, span time.Duration) []unit {
	old := 0
	for old < len(w.units) && !inWindow(w.units[old].at, now, span) {
		old++
	}
	return w.units[old:]
}

// delayUntilRoom returns how long the send named u must wait until the other sends are below the
// limit, or zero if they already are. Several of them may have to leave the window first, for
// example after the limit was lowered.
func (w *window) delayUntilRoom(u name, now time.Duration, limit int, span time.Duration) time.Duration {
	counted := w.countedUnits(now, span)
	excess := len(counted) - limit
	if excess >= 0 && findUnit(counted[excess:], u) >= 0 {
		excess--
	}
	if excess < 0 {
		return 0
	}
	return counted[excess].at + span - now
}

// spend records that send u went to the destination holder at the given time. If that
// pair is already recorded, the later time is kept.
func (w *window) spend(u, holder name, at, span time.Duration) {
	w.span = max(w.span, span)
	x := unit{name: u, at: at}
	if i := findUnit(w.units, u); i >= 0 {
		x = w.units[i]
		w.units = slices.Delete(w.units, i, i+1)
	}
	if i := x.findHolder(holder); i >= 0 {
		x.holdings[i].at = max(x.holdings[i].at, at)
	} else {
		x.holdings = append(x.holdings, holding{holder: holder, at: at})
	}
	w.insert(x)
}

// refund removes the destination holder from send u. It removes the send itself if no
// destinations remain.
func (w *window) refund(u, holder name) {
	i := findUnit(w.units, u)
	if i < 0 {
		return
	}
	x := w.units[i]
	j := x.findHolder(holder)
	if j < 0 {
		return
	}
	w.units = slices.Delete(w.units, i, i+1)
	x.holdings = slices.Delete(x.holdings, j, j+1)
	w.insert(x)
}

// insert adds the send x in time order, unless all of its destinations have been
// refunded.
func (w *window) insert(x unit) {
	if len(x.holdings) == 0 {
		return
	}
	x.at = x.holdings[0].at
	for _, h := range x.holdings[1:] {
		x.at = max(x.at, h.at)
	}
	i := len(w.units)
	for i > 0 && w.units[i-1].at > x.at {
		i--
	}
	w.units = slices.Insert(w.units, i, x)
}

func (w *window) prune(now time.Duration) {
	w.units = slices.Delete(w.units, 0, len(w.units)-len(w.countedUnits(now, w.span)))
}

// expiresAt returns when the newest send leaves the window.
func (w *window) expiresAt() time.Duration {
	if len(w.units) == 0 {
		return 0
	}
	return w.units[len(w.units)-1].at + w.span
}

// findUnit returns the index of u, or -1. It searches backwards because retries are
// usually recent.
func findUnit(units []unit, u name) int {
	for i := len(units) - 1; i >= 0; i-- {
		if units[i].name == u {
			return i
		}
	}
	return -1
}

func (x *unit) findHolder(holder name) int {
	return slices.IndexFunc(x.holdings, func(h holding) bool { return h.holder == holder })
}
