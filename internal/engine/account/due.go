package account

import (
	"time"

	"github.com/notifier/notifier"
)

// DueAt records that a lane has a delivery due at local time t. If the account is failed over, it
// also notifies the backup.
func (a *Account) DueAt(lane notifier.Priority, t time.Time) {
	a.mu.Lock()
	known, ok := a.due[lane]
	if !ok || t.Before(known) {
		a.due[lane] = t
	}
	a.mu.Unlock()
	if !ok || t.Before(known) {
		a.wake()
	}
	if a.failover != nil && a.FailedOver(time.Now()) {
		a.failover.backup.DueAt(lane, t)
	}
}

func (a *Account) isDue(lane notifier.Priority, now time.Time) bool {
	t, ok := a.due[lane]
	return ok && !t.After(now)
}
