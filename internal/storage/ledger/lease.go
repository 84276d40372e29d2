package ledger

import (
	"strings"
	"time"

	"github.com/notifier/notifier"
)

// Owner identifies a process for its lifetime. It is never reused.
type Owner string

// Via returns the owner under which process o leases a delivery that it sends through a backup
// account. The ledger copies the owner to attempts and outcomes, so the account survives a crash.
func (o Owner) Via(account string) Owner { return o + "@" + Owner(account) }

// Split reverses [Owner.Via]. account is empty if o names no backup account.
func (o Owner) Split() (process Owner, account string) {
	id, account, _ := strings.Cut(string(o), "@")
	return Owner(id), account
}

// LeaseID identifies a lease by its delivery and fence.
type LeaseID struct {
	ID    notifier.DeliveryID
	Fence int64
}

// Leased is a leased delivery with the counts of its earlier attempts.
type Leased struct {
	notifier.Delivery
	Fence int64
	// Tries is the number of attempts that count toward Retry.MaxAttempts. Each provider
	// request or expired lease counts as one, except requests that the provider asked to
	// have retried later.
	Tries int
	// Maybe counts the attempts so far that may have arrived.
	Maybe int
	// Fails counts failed attempts and determines the backoff. It omits those whose
	// backoff was shortened because the provider was down.
	Fails int
	// LeasedAt is when the ledger started the lease; it lasts Terms.Lease.
	LeasedAt time.Time
	// Suppressed is the ID of a suppression that matched the delivery when it was
	// leased, if any, and Cause is its cause. If several match, an opt-out takes precedence.
	Suppressed string
	Cause      notifier.SuppressionCause
	// Replied is true if the number of an SMS has a Consent. The engine then checks its replies.
	Replied bool
	// OtherTypes holds the suppressions that would match if they named the delivery's type. The engine checks them
	// for renamed types.
	OtherTypes []notifier.Suppression
	// Cancelled is set to the reason if the delivery's fan-out was cancelled. The delivery must then not be sent.
	Cancelled notifier.Reason
	// Unreadable is set if the ledger could not decode part of the delivery. It must then not be sent.
	Unreadable error
}

// LeaseID returns the lease's identifier.
func (l *Leased) LeaseID() LeaseID { return LeaseID{ID: l.ID, Fence: l.Fence} }

// Permit is a worker's request for authorization to send one claim_first message. The For field is how long the permit lasts. If it
// expires before a result is recorded, the delivery ends as unknown.
type Permit struct {
	LeaseID
	For time.Duration
}
