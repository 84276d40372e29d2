package risk

import (
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/storage/reach"
)

// An at-least-once delivery without retry limits fails only when it expires, which is too late for alarms. The usual limits
// are the point at which it is treated as a likely loss instead. Its attempts beyond them are additional retries.

// UsualAttempts is the usual limit of a delivery without max_attempts.
const UsualAttempts = 8

// usualUnknowns returns the usual limit of a delivery without max_unknown. It is lower where the recipient sees every copy.
func usualUnknowns(ch notifier.Channel) int {
	switch {
	case channeltable.Rows[ch].ShowsRepeats:
		return 3
	case ch == notifier.ChannelWebhook:
		return UsualAttempts
	}
	return 5
}

// usualLimitReached returns the reason for the usual limit that a delivery has reached, or ReasonNone.
func usualLimitReached(d *notifier.Delivery, h History) notifier.Reason {
	switch r := d.Terms.Retry; {
	case reach.AtMostOnce(d.Order, &d.Terms):
		return notifier.ReasonNone
	case r.MaxUnknown == 0 && h.Maybe >= usualUnknowns(d.Lane.Channel):
		return notifier.ReasonUnknownsUsed
	case r.MaxAttempts == 0 && h.Tries >= UsualAttempts:
		return notifier.ReasonAttemptsUsed
	}
	return notifier.ReasonNone
}

// LikelyLoss returns why a delivery that is still retried will probably not arrive, or ReasonNone. It never returns to
// ReasonNone as the history grows.
func LikelyLoss(d *notifier.Delivery, h History) notifier.Reason {
	// Email has no transient rejections, so any try of an at-least-once email that cannot have arrived was a permanent one.
	wasRefused := d.Lane.Channel == notifier.ChannelEmail && d.Order == notifier.OrderSendFirst && h.Tries > h.Maybe
	if wasRefused {
		return notifier.ReasonRefused
	}
	return usualLimitReached(d, h)
}

// CountsAsFailed reports whether a delivery counts toward a failing type although it is still retried: it is a likely loss,
// or has filled a retry counter or found one full. The retries to one dead endpoint fill that endpoint's counter, so the
// counters of webhooks are ignored.
func CountsAsFailed(d *notifier.Delivery, h History) bool {
	switch {
	case LikelyLoss(d, h) != notifier.ReasonNone:
		return true
	case d.Lane.Channel == notifier.ChannelWebhook, h.Maybe == 0, len(d.Terms.Caps) == 0:
		return false
	}
	return mayHaveFilledCounter(d, h) || slices.ContainsFunc(h.Attempts(), StoppedByRetryCounter)
}

// IsAdditionalRetry reports whether a delivery has reached a usual limit, or has had as many unknown outcomes as a cap
// allows messages. One more failure then shows little about the provider.
func IsAdditionalRetry(d *notifier.Delivery, h History) bool {
	isUsedUp := func(c notifier.Cap) bool { return limitsCopies(&c, d) && h.Maybe >= c.Limit }
	return usualLimitReached(d, h) != notifier.ReasonNone || slices.ContainsFunc(d.Terms.Caps, isUsedUp)
}

// HasCooldown reports whether a retried delivery has a cap of one. One person who keeps requesting such a message, and
// whose address always fails, is no sign of a stall.
func HasCooldown(d *notifier.Delivery) bool {
	isCooldown := func(c notifier.Cap) bool { return c.Then == notifier.CapSuppress && c.Limit == 1 }
	return !HasOneAttempt(d) && slices.ContainsFunc(d.Terms.Caps, isCooldown)
}
