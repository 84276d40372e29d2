package risk

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// RetryCounterAttempt returns the attempt to record for a retry that the counter of the named cap has denied.
func RetryCounterAttempt(capName string) ledger.Attempt {
	return ledger.Attempt{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonRetryCounter, ProviderStatus: "retry counter is full: " + capName}
}

// StoppedByRetryCounter reports whether an attempt made no request because a retry counter was full.
func StoppedByRetryCounter(a notifier.AttemptView) bool {
	return a.Reason == notifier.ReasonRetryCounter
}
