// Package park sets aside the deliveries that wait for their own account while it is failed over, so that the backup
// does not lease them again and again.
//
// A parked delivery is an ordinary waiting one whose due time lies in a window: the first second of an hour, one to two
// hours ahead. The index of due times therefore finds parked deliveries without reading others.
package park

import (
	"time"

	"github.com/notifier/notifier/internal/storage/ledger"
)

const (
	// The window excludes the full hour, for which campaigns are often scheduled.
	windowStart = time.Millisecond
	// Window is the length of each window.
	Window = 900 * time.Millisecond
)

// Delay returns how long a delivery that is requeued now must wait. Parked deliveries keep the order in which they were parked.
func Delay(r *ledger.Return, now time.Time) time.Duration {
	if !r.Park {
		return r.After
	}
	position := now.Sub(now.Truncate(time.Hour)) / (time.Hour / Window)
	return Windows(now)[1].Add(position.Truncate(time.Microsecond)).Sub(now)
}

// Windows returns the start of each window that can hold parked deliveries, in order.
func Windows(now time.Time) [2]time.Time {
	hour := now.Truncate(time.Hour).Add(windowStart)
	return [2]time.Time{hour.Add(time.Hour), hour.Add(2 * time.Hour)}
}
