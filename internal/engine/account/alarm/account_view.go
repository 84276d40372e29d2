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

// AccountView is a snapshot of a provider account on this node. It is all that package status and the dashboard know
// about the account.
type AccountView struct {
	Channel notifier.Channel
	Name    string
	// BelongsToSite is false for a tenant's own account, which the default tenant may not use.
	BelongsToSite bool
	// Paused is true if a pause covers the whole account, whatever its State.
	Paused bool
	// TriedAt is when this process last began a request with a message, or zero.
	TriedAt time.Time
	// Untested is true until the provider has accepted a message from this process. Until then,
	// AccountWorking means only that no problem is known.
	Untested bool
	// Limit is the current concurrency limit. It is below the configured MaxInFlight while the provider
	// rejects additional concurrent requests.
	Limit, MaxInFlight int
	// ProbeInterval is the account's breaker.probe.
	ProbeInterval time.Duration

	State AccountState
	// Why and Since are the cause and start of an outage. Why is ReasonBreaker,
	// ReasonBadCredentials or ReasonThrottled, or empty if the account is stalled, partly failing or rejecting.
	Why   notifier.Reason
	Since time.Time
	// Until is when requests to the provider resume, or zero if that time is unknown.
	Until time.Time
	// LastResponse is the provider's response to the last failed request, without addresses. It has only
	// the status code for webhooks, Web Push and secret content.
	// It is set only while the account has a problem.
	LastResponse string
	// FailingReceivers counts the failing hosts of a webhook or Web Push account that is stopped or stalled only because
	// of them. Deliveries to other hosts are still sent. It is zero for any other account.
	FailingReceivers int
	// Outage is how long the account has been unable to send, or zero. See Monitor.OutageSince.
	Outage time.Duration

	// State shows only the worst of these symptoms, if any.
	Stalled, Rejecting, CredentialsRejected bool
	// NeedsCredentials is true if they were rejected, and no other node can have sent through the account since.
	NeedsCredentials bool
	// Failing is true if a call has failed since the provider last sent or rejected a message.
	Failing bool
	// SuppressionSuspended is true while the provider's reports of invalid addresses are not trusted.
	SuppressionSuspended bool

	// RetriesDeferredSince is when retries began to wait without interruption, or zero. They wait if they are
	// the last ones and the provider may be down, or if the retry budget has deferred them for several minutes.
	RetriesDeferredSince time.Time
	// HoldsRetries is true while last retries wait for the provider to work again. PartlyDown is true while they wait
	// because many requests fail, so that a send does not release them.
	HoldsRetries, PartlyDown bool

	// Backup is the name of the account to which this one can fail over, or "".
	Backup string
	// FailedOverTo is the name of the backup account while it sends this account's deliveries. Forced is true if the
	// configuration, and not an outage, is the cause.
	FailedOverTo string
	Forced       bool
	// HasParked is true if the backup has set aside a delivery that only this account may send.
	HasParked bool

	// PollOutage is how long the polls for the account's receipts have been failing, or zero.
	PollOutage time.Duration
	// ReceiptsOverdue is true if the provider accepts messages, but polls have stopped finding their receipts.
	// ReceiptsStopped is true once that has lasted for ReceiptGrace.
	ReceiptsOverdue, ReceiptsStopped bool
	// CallbacksRefused is true if this node keeps refusing the provider's callbacks for real deliveries.
	CallbacksRefused bool
}

// Degraded reports whether the account cannot send, or its provider rejects nearly all messages.
func (v AccountView) Degraded() bool {
	sends := v.State == AccountWorking || v.State == AccountPartlyFailing
	return !sends || v.Rejecting || v.CredentialsRejected
}
