package risk

import (
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// A retry that finds a retry counter full waits with notifier.ReasonBackoff. ReasonCap would postpone its route's deadline,
// and exempt its expiry from alarms. An attempt without a request shows the cause instead.

// retryCounterPrefix starts the provider status of such an attempt. Ledgers store it, so it must not change.
const retryCounterPrefix = "retry counter is full: "

// RetryCounterAttempt returns the attempt to record for a retry that the counter of the named cap has denied.
func RetryCounterAttempt(capName string) ledger.Attempt {
	return ledger.Attempt{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate, ProviderStatus: retryCounterPrefix + capName}
}

// StoppedByRetryCounter reports whether an attempt made no request because a retry counter was full.
func StoppedByRetryCounter(a notifier.AttemptView) bool {
	return a.Reason == notifier.ReasonGate && strings.HasPrefix(a.ProviderStatus, retryCounterPrefix)
}

// AwaitsRetryCounter reports whether a delivery's timeline shows that it waits for room in a retry counter.
func AwaitsRetryCounter(d *notifier.DeliveryState) bool {
	backsOff := d.State == notifier.StatePending && d.Reason == notifier.ReasonBackoff
	return backsOff && len(d.Attempts) > 0 && StoppedByRetryCounter(d.Attempts[len(d.Attempts)-1])
}
