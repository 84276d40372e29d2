package ledger

import "github.com/notifier/notifier"

// ClockReasonsSQL is an SQL predicate that matches deliveries that are waiting only for
// their due time. It must agree with WaitsForClock.
const ClockReasonsSQL = `reason IN ('scheduled', 'backoff', 'throttled', 'cap', 'quiet_hours', 'paused', 'redis_down')`

// WaitsForClock reports whether a delivery pending for reason r needs only its due
// time to pass, rather than another event.
func WaitsForClock(r notifier.Reason) bool {
	switch r {
	case notifier.ReasonScheduled, notifier.ReasonBackoff, notifier.ReasonThrottled, notifier.ReasonCap,
		notifier.ReasonQuietHours, notifier.ReasonPaused, notifier.ReasonRedisDown:
		return true
	default:
		return false
	}
}
