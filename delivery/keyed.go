package delivery

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// This file holds the rules of "unknown: resend_keyed". After an attempt that may have arrived, a
// delivery is resent only while the receiver still remembers its idempotency key.

// awaitsKeyedResend reports whether the delivery uses "unknown: resend_keyed" and has an earlier attempt
// that may have arrived.
func awaitsKeyedResend(l *notifier.Leased) bool {
	return l.Maybe > 0 && l.Terms.Unknown == notifier.UnknownResendKeyed
}

// keyRemembered reports whether the receiver behind ch will still recognize d's idempotency key at
// ledger time t, and so ignore a duplicate.
//
// A receiver keeps keys for a limited period. keyRemembered measures that period from the earliest
// time at which d could have been sent, and relies on only half of it to allow for slow requests.
func keyRemembered(d *notifier.Delivery, ch channels.Channel, t time.Time) bool {
	receiver, ok := ch.(channels.Keyed)
	if !ok {
		return false
	}
	window, scope := receiver.KeyWindow()
	window = min(window, d.Terms.KeyWindow)
	return window > 0 && scope == d.Terms.KeyScope && t.Sub(d.Terms.Quiet.NextAllowed(d.SendAt)) < window/2
}

// stopsKeyedResend reports whether a delivery with "unknown: resend_keyed" must end as unknown instead of
// being retried as r describes. This applies only if the message may have arrived. The delivery
// then stops if it has reached max_attempts, or if the receiver could forget its idempotency key
// before the retry. now is in ledger time.
func stopsKeyedResend(l *notifier.Leased, ch channels.Channel, r *notifier.Return, now time.Time) bool {
	if l.Terms.Unknown != notifier.UnknownResendKeyed || l.Maybe == 0 && !r.Maybe {
		return false
	}
	limit := l.Terms.Retry.MaxAttempts
	return limit > 0 && l.Tries+1 >= limit || !keyRemembered(&l.Delivery, ch, now.Add(r.After))
}

// keyedFinalState returns the state and reason with which to end a delivery, normally s and r. Under
// "unknown: resend_keyed", it returns unknown instead if an earlier attempt may have arrived and
// the retry was rejected or never sent. A rejection proves nothing, because the receiver may
// reject a retry for the very reason that it already has the message.
func keyedFinalState(l *notifier.Leased, s notifier.State, r notifier.Reason) (notifier.State, notifier.Reason) {
	blocked := r == notifier.ReasonCapped || r == notifier.ReasonSuppression || r == notifier.ReasonNotAllowed
	if awaitsKeyedResend(l) && (s == notifier.StateRejected || s == notifier.StateExpired || blocked) {
		return notifier.StateUnknown, notifier.ReasonReplyLost
	}
	return s, r
}
