package risk

import (
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// retryCounterPrefix starts the provider status of an attempt that found a retry counter full. Ledgers store it, so it
// must not change.
const retryCounterPrefix = "retry counter is full: "

// RetryCounterAttempt returns the attempt to record for a retry that the counter of the named cap has denied.
func RetryCounterAttempt(capName string) ledger.Attempt {
	return ledger.Attempt{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate, ProviderStatus: retryCounterPrefix + capName}
}

// StoppedByRetryCounter reports whether an attempt made no request because a retry counter was full.
func StoppedByRetryCounter(a notifier.AttemptView) bool {
	return a.Reason == notifier.ReasonGate && strings.HasPrefix(a.ProviderStatus, retryCounterPrefix)
}
