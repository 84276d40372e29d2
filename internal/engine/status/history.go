package status

import (
	"time"

	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

// stoppedAfter keeps a brief outage or a rate limit from being reported.
const stoppedAfter = 30 * time.Second

// accountHistory is what successive checks show about an account.
type accountHistory struct {
	// stopped is true if the account has had a lasting outage, and has not worked since.
	stopped bool
	// pausedAt is the time of the last check at which the account was paused.
	pausedAt      time.Time
	partialOutage partialOutageHistory
}

type accountHistories map[account.Key]accountHistory

// next returns the histories after one more check.
func (previous accountHistories) next(accounts map[account.Key]alarm.AccountView, now time.Time) accountHistories {
	histories := make(accountHistories, len(accounts))
	for id, a := range accounts {
		h := previous[id]
		// With little traffic, an outage lapses between two retries, which is no evidence of a recovery.
		unproven := h.stopped && a.Failing
		h.stopped = a.Outage >= stoppedAfter || a.CredentialsRejected || unproven
		if a.Paused {
			h.pausedAt = now
		}
		h.partialOutage = h.partialOutage.next(a, now)
		histories[id] = h
	}
	return histories
}
