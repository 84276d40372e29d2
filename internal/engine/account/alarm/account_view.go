package alarm

import (
	"time"

	"github.com/notifier/notifier"
)

// AccountState is the health of a provider account as seen by one process.
type AccountState string

// The states of an account.
const (
	AccountWorking AccountState = "working"
	// AccountProbing means sending through the account has stopped, except for one trial
	// delivery that tests whether the account works again.
	AccountProbing AccountState = "probing"
	AccountStopped AccountState = "stopped"
	// AccountStalled means that requests continue, but the provider has neither sent nor
	// rejected a message for some time.
	AccountStalled AccountState = "stalled"
	// AccountPartlyFailing means that messages are sent, but the provider keeps refusing some for a reason that needs an operator.
	AccountPartlyFailing AccountState = "partly failing"
	// AccountRejecting means that requests continue, but the provider rejects nearly all messages.
	AccountRejecting AccountState = "rejecting"
)

// AccountView is the status of a provider account. Each process tracks it
// independently.
type AccountView struct {
	Channel notifier.Channel
	Name    string
	State   AccountState
	// Paused is true if a pause covers the whole account, whatever its State.
	Paused bool
	// TriedAt is when this process last began a request with a message, or zero.
	TriedAt time.Time
	// Untested is true until the provider has accepted a message from this process. Until then,
	// AccountWorking means only that no problem is known.
	Untested bool
	// Why and Since are the cause and start of an outage. Why is ReasonBreaker,
	// ReasonBadCredentials or ReasonThrottled, or empty if the account is stalled, partly failing or rejecting.
	Why   notifier.Reason
	Since time.Time
	// LastResponse is the provider's response to the last failed request, without addresses. It has only
	// the status code for webhooks, Web Push and secret content.
	// It is set only while the account has a problem.
	LastResponse string
	// Until is when requests to the provider resume, or zero if that time is unknown.
	Until time.Time
	// Limit is the current concurrency limit. It is below the configured MaxInFlight while the provider
	// rejects additional concurrent requests.
	Limit, MaxInFlight int
	// FailedOverTo is the name of the backup account while it sends this account's deliveries. Forced is true if the
	// configuration, and not an outage, is the cause.
	FailedOverTo string
	Forced       bool
	// RetriesDeferredSince is when retries began to wait without interruption, or zero. They wait if they are
	// the last ones and the provider may be down, or if the retry budget has deferred them for several minutes.
	RetriesDeferredSince time.Time
	// FailingReceivers counts the failing hosts of a webhook or Web Push account that is stopped or stalled only because
	// of them. Deliveries to other hosts are still sent. It is zero for any other account.
	FailingReceivers int
}
