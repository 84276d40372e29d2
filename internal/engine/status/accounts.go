package status

import (
	"cmp"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

// stoppedAfter keeps a brief outage or a rate limit from being reported.
const stoppedAfter = 30 * time.Second

// AccountID identifies a provider account.
type AccountID struct {
	Channel notifier.Channel
	Name    string
}

func accountOf(lane notifier.Lane) AccountID { return AccountID{lane.Channel, lane.Account} }

func (id AccountID) String() string { return string(id.Channel) + "." + id.Name }

func (id AccountID) compare(other AccountID) int {
	return cmp.Or(cmp.Compare(id.Channel, other.Channel), cmp.Compare(id.Name, other.Name))
}

// Account is the state of a provider account on this node.
type Account struct {
	View alarm.AccountView
	// BelongsToSite is false for a tenant's own account, which the default tenant may not use.
	BelongsToSite bool
	// Paused is true if a pause covers the whole account.
	Paused bool
	// Outage is how long the account has been unable to send, or zero.
	Outage              time.Duration
	CredentialsRejected bool
	// NeedsCredentials is true if they were rejected, and no other node can have sent through the account since.
	NeedsCredentials bool
	// HoldsRetries is true while last retries wait for the provider to work again.
	HoldsRetries bool
	// PartlyDown is true while they wait because many requests fail, so that a send does not release them.
	PartlyDown bool
	// ProbeInterval is the account's breaker.probe.
	ProbeInterval time.Duration
	// Failing is true if a call has failed since the provider last sent or rejected a message.
	Failing bool
	// PollOutage is how long the polls for the account's receipts have been failing, or zero.
	PollOutage time.Duration
	// ReceiptsOverdue is true if the provider accepts messages, but polls have stopped finding their receipts.
	ReceiptsOverdue bool
	// CallbacksRefused is true if this node keeps refusing the provider's callbacks for real deliveries.
	CallbacksRefused bool
	// Backup is the name of the account to which this one can fail over, or "".
	Backup string
	// HasParked is true if the backup has set aside a delivery that only this account may send.
	HasParked bool
}

// accountHistory is what successive checks show about an account.
type accountHistory struct {
	// stopped is true if the account has had a lasting outage, and has not worked since.
	stopped bool
	// pausedAt is the time of the last check at which the account was paused.
	pausedAt      time.Time
	partialOutage partialOutageHistory
}

type accountHistories map[AccountID]accountHistory

// next returns the histories after one more check.
func (previous accountHistories) next(accounts map[AccountID]Account, now time.Time) accountHistories {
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
