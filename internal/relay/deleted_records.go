package relay

import (
	"sync/atomic"
	"time"
)

// deletionAlarmLifetime is how long the relay reports that a broker has deleted unread records. Nothing can bring those
// back, so the alarm ends once a monitor has had time to notice it.
const deletionAlarmLifetime = time.Hour

// deletionAlarm holds the time at which deleted records were last detected.
type deletionAlarm struct{ at atomic.Pointer[time.Time] }

func (a *deletionAlarm) isAlarming() bool {
	at := a.at.Load()
	return at != nil && time.Since(*at) < deletionAlarmLifetime
}

// reportDeleted raises the alarm if the source has detected deleted records since the last call.
func (r *Relay) reportDeleted() {
	if n := r.source.takeDeleted(); n > 0 {
		r.deletions.at.Store(new(time.Now()))
		r.log.Error("broker deleted unread records; raise its retention, and publish the missing records again with their keys", "count", n)
	}
}
