package ledger

import (
	"time"

	"github.com/notifier/notifier"
)

// Attempt is the result of one delivery attempt.
type Attempt struct {
	StartedAt      time.Time
	Outcome        notifier.Outcome
	Reason         notifier.Reason
	ProviderStatus string
	ProviderID     string
}

// Completion records a delivery's final outcome.
type Completion struct {
	LeaseID
	State  notifier.State
	Reason notifier.Reason
	// Cause is the suppression's cause if Reason is ReasonSuppression, and CapScope.Cause if it is ReasonCapped.
	// It is CauseStop if the provider refused the call because of a STOP.
	Cause notifier.SuppressionCause
	// Called is true if a request was made to the provider, and Attempt then describes it.
	// It is false if the delivery ended without a request, for example because it expired.
	Called  bool
	Attempt Attempt
	// Suppress optionally blocks future messages, for example to an invalid address. It is
	// stored in the same commit as the outcome, provided that the caller still holds the
	// lease.
	Suppress *notifier.Suppression
	// WakeRoute makes the delivery's route due in the same commit. A bulk route may have no
	// timer, so its next hop would otherwise not start if the caller crashed.
	WakeRoute bool
}

// Return releases a lease and requeues the delivery. A delivery with a permit also needs Unsent.
type Return struct {
	LeaseID
	// Reason explains why the requeued delivery is waiting. The reason that the attempt
	// ended is in Attempt.Reason.
	Reason notifier.Reason
	// After is the delay until the delivery is due again.
	After time.Duration
	// Park lets the ledger ignore After and set the delivery aside until its account works
	// again. It does so for at most two hours. Reason must be ReasonBreaker,
	// ReasonBadCredentials or ReasonPaused.
	Park bool
	// Try, Maybe and Fail select which of the delivery's counters to increment: attempts
	// made, attempts that may have arrived, and failed attempts. See Leased.
	Try, Maybe, Fail bool
	// Unsent is true if it is certain that the provider did not process the request. A
	// delivery that has a permit can be requeued only if Unsent is true.
	Unsent bool
	// Record adds Attempt to the delivery's timeline.
	Record  bool
	Attempt Attempt
}

// Verdict is the result of a conditional ledger write.
type Verdict uint8

const (
	// VerdictDone means the write was applied.
	VerdictDone Verdict = iota + 1
	// VerdictAlready means an earlier call applied the same write.
	VerdictAlready
	// VerdictClosed means the write was applied and ended the delivery, which was
	// cancelled or had no attempts left.
	VerdictClosed
	// VerdictFenced means the caller no longer holds the lease.
	VerdictFenced
)

// WriteResult is the ledger's response when a worker ends a delivery (Completion) or
// requeues it (Return).
type WriteResult struct {
	Verdict Verdict
	// State and Reason describe the delivery after the write. They do not apply if the
	// caller had lost its lease (VerdictFenced).
	State  notifier.State
	Reason notifier.Reason
}
