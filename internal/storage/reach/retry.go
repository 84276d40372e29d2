package reach

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/waitreason"
)

// RetryCooldown is how long after an attempt an operator cannot request another, so that a repeated request does not
// use up the delivery's attempts.
const RetryCooldown = 30 * time.Second

// RetryDecision is the effect on one delivery of an operator's request to retry now.
type RetryDecision int

const (
	// RetrySkipped leaves the delivery waiting.
	RetrySkipped RetryDecision = iota
	// RetryAlreadyDue means that the delivery has no backoff left. It is sent as soon as its circuit breaker allows.
	RetryAlreadyDue
	// RetryNow ends the delivery's backoff.
	RetryNow
)

// AwaitsRetry reports whether d is a send_first webhook that waits because it or its host has failed.
func AwaitsRetry(order notifier.Order, d *notifier.DeliveryState) bool {
	return isPendingWebhook(order, d) && (d.Reason == notifier.ReasonBreaker || isBackingOff(d))
}

// DecideRetry returns the effect of a request to retry d now. now is in ledger time.
//
// A wait for a circuit breaker is left alone. It ends around the next probe, and the breaker would only move the
// delivery to the end of its backlog.
func DecideRetry(order notifier.Order, d *notifier.DeliveryState, now time.Time) RetryDecision {
	switch {
	case !isPendingWebhook(order, d):
		return RetrySkipped
	case d.Reason == notifier.ReasonDue, d.Reason == notifier.ReasonBreaker:
		return RetryAlreadyDue
	case !isBackingOff(d), triedAfter(d, now.Add(-RetryCooldown)):
		return RetrySkipped
	}
	return RetryNow
}

func isPendingWebhook(order notifier.Order, d *notifier.DeliveryState) bool {
	return order == notifier.OrderSendFirst && d.Channel == notifier.ChannelWebhook && d.State == notifier.StatePending
}

// isBackingOff reports whether d waits after a failed attempt, for the policy's delay or the receiver's Retry-After.
func isBackingOff(d *notifier.DeliveryState) bool {
	return waitreason.RetryNow.Has(d.Reason) && len(d.Attempts) > 0
}

func triedAfter(d *notifier.DeliveryState, t time.Time) bool {
	for _, a := range d.Attempts {
		if a.FinishedAt != nil && a.FinishedAt.After(t) {
			return true
		}
	}
	return false
}
