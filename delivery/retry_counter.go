package delivery

import (
	"context"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/risk"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// This file holds the rules for a retry that counts against retry counters instead of its caps. See notifier.Cap.RetryCounter.

// followsOnlyCrashes reports whether an attempt is a retry only because leases have expired. A lease can expire before
// its caps are checked, so they may never have allowed the message. attempts returns the recorded attempts, or nil.
func followsOnlyCrashes(l *ledger.Leased, attempts func() []notifier.AttemptView) bool {
	switch {
	case l.Maybe == 0:
		return false
	case l.Fails == 0:
		return true
	case l.Fence == int64(l.Fails)+1:
		return false // every earlier lease ended with a call
	}
	// The calls before the first unknown outcome were refunded. Any call from then on has passed the caps, and kept its unit.
	all := attempts()
	first := slices.IndexFunc(all, func(a notifier.AttemptView) bool { return a.Outcome == notifier.OutcomeUnknown.String() })
	return first >= 0 && !slices.ContainsFunc(all[first:], func(a notifier.AttemptView) bool { return !a.Late && wasCall(a.Reason) })
}

// waitsForCounter reports whether a retry waits for a full retry counter that has room after the given time. It ends
// instead if it would expire first, or if its end starts a fallback.
func waitsForCounter(t *notifier.Terms, after, timeLeft time.Duration) bool {
	return after < timeLeft && t.GiveUpAfter == 0
}

// stopForRetryCounter requeues or ends a retry that the retry counter of c has denied for the period after.
func (at *attempt) stopForRetryCounter(ctx context.Context, c *notifier.Cap, after time.Duration) *stop {
	if !waitsForCounter(&at.lease.Terms, after, at.timeLeftToRetry()) {
		return finishAs(notifier.StateUnknown, notifier.ReasonUnknownsUsed)
	}
	at.e.stats.RecordCounterWait(&at.lease.Delivery, at.loadedHistory())
	counter, _ := c.RetryCounter(at.lease.Lane.Channel)
	return at.requeueAndWake(ledger.Return{
		Reason:  notifier.ReasonRetryCounter,
		After:   at.e.deferrals.Delay(ctx, &at.capUnits, &counter, after, at.e.ledger.Clock.Now()),
		Record:  true,
		Attempt: risk.RetryCounterAttempt(c.Name),
	})
}
