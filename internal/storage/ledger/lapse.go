package ledger

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// Next returns a delivery's state after an attempt that did not finish it. The delivery
// ends if it has no attempts left, was cancelled, or its route has given up on this
// channel. Otherwise it is pending again. tries is the number of attempts, and maybe is
// the number that may have arrived. Both must include the attempt that just ended.
func Next(retry notifier.Retry, tries, maybe int, cancel notifier.Reason) (notifier.State, notifier.Reason) {
	switch {
	case retry.MaxUnknown > 0 && maybe >= retry.MaxUnknown,
		retry.MaxAttempts > 0 && tries >= retry.MaxAttempts && staysUnknown(retry, maybe):
		return notifier.StateUnknown, notifier.ReasonUnknownsUsed
	case retry.MaxAttempts > 0 && tries >= retry.MaxAttempts:
		return notifier.StateDead, notifier.ReasonAttemptsUsed
	case cancel == notifier.ReasonGaveUp:
		return notifier.StateSuppressed, cancel
	case cancel != "":
		return notifier.StateCancelled, cancel
	}
	return notifier.StatePending, notifier.ReasonDue
}

// repeatedUnknowns is the number of unknown outcomes after which a delivery that runs out of time or attempts is unknown.
const repeatedUnknowns = 3

// staysUnknown reports whether a delivery without a limit on unknown outcomes has had so many that it ends as unknown
// rather than expired or dead. Alerts, event consumers and redrives look for that state. A policy with max_unknown
// chooses that number itself.
func staysUnknown(retry notifier.Retry, maybe int) bool {
	return retry.MaxUnknown == 0 && maybe >= repeatedUnknowns
}

// Course holds a delivery's attempt counters. When an attempt ends without finishing the
// delivery, the methods of Course update the counters and return the delivery's next
// state.
type Course struct {
	Order notifier.Order
	// Tries, Maybe and Fails count attempts made, attempts that may have arrived, and failed
	// attempts. See Leased.
	Tries, Maybe, Fails int
	// Cancel is the reason of a requested cancellation, if any.
	Cancel notifier.Reason
	// Lapses counts the earlier leases that have expired, and TimeLeft is the time until the delivery's Deadline. Only
	// Lapse reads them, and only if NeedsLapses is true.
	Lapses   int
	TimeLeft time.Duration
}

// Return updates the attempt counters when a worker requeues a delivery, and returns the
// delivery's next state.
func (c *Course) Return(b *Return, retry notifier.Retry) (notifier.State, notifier.Reason) {
	c.Tries += boolToInt(b.Try)
	c.Maybe += boolToInt(b.Maybe)
	c.Fails += boolToInt(b.Fail)
	state, reason := Next(retry, c.Tries, c.Maybe, c.Cancel)
	if state == notifier.StatePending && b.Reason != notifier.ReasonNone {
		reason = b.Reason
	}
	return state, reason
}

// Expire returns the outcome of a delivery that expired while waiting.
func (c *Course) Expire(t *notifier.Terms) (notifier.State, notifier.Reason) {
	if t.Unknown == notifier.UnknownResendKeyed && c.Maybe > 0 {
		return notifier.StateUnknown, notifier.ReasonReplyLost
	}
	if staysUnknown(t.Retry, c.Maybe) {
		return notifier.StateUnknown, notifier.ReasonUnknownsUsed
	}
	return notifier.StateExpired, notifier.ReasonTooLate
}

// Recorded reports whether the attempt of a requeued delivery must be stored. An attempt that may have reached the
// recipient is always stored, because frequency caps are rebuilt from those records.
func Recorded(b *Return) bool { return b.Record || b.Maybe }

// Lapse describes an attempt whose lease or permit expired, and the delivery's
// resulting state. Maybe is true if the attempt may have arrived.
type Lapse struct {
	Attempt Attempt
	Maybe   bool
	State   notifier.State
	Reason  notifier.Reason
	// After is how long a pending delivery must wait.
	After time.Duration
}

// promptLapses is how many expired leases are retried at once. A delivery whose leases keep expiring may be what crashes
// the process, so it then backs off, unless max_unknown ends it. No number of expired leases proves that the message
// is the cause, or that it was ever sent.
const promptLapses = 2

// NeedsLapses reports whether the ledger must set Lapses and TimeLeft before it calls Lapse.
func (c *Course) NeedsLapses(t *notifier.Terms) bool {
	return c.Maybe >= promptLapses && t.Retry.MaxUnknown == 0
}

// lapseBackoff returns the delay after a delivery's nth expired lease. It doubles each time, even beyond retry.max, so the
// number of crashes that a message can cause grows only with the logarithm of its lifetime. random, in [0, 1), adds
// jitter, which separates the delivery from those that were in flight with it.
func lapseBackoff(r notifier.Retry, n int, timeLeft time.Duration, random float64) time.Duration {
	if n <= promptLapses || timeLeft <= 0 {
		return 0
	}
	left := float64(timeLeft)
	first := min(4*float64(r.Initial), left/2)
	wait := math.Ldexp(first*(1+random)/2, n-promptLapses-1)
	// A delay that would skip most of the remaining time is cut to half of it. Limiting the cut ends that halving after
	// a few attempts.
	wait = min(wait, max(left/2, wait/16))
	return time.Duration(min(wait, left))
}

// Lapse updates the attempt counters when a lease or permit expires, and returns the
// delivery's next state. An expired permit always ends the
// delivery as unknown. If only a lease expired, a send_first message may have been sent.
// A claim_first message was not sent, because that requires a permit.
func (c *Course) Lapse(permitted bool, t *notifier.Terms) Lapse {
	if permitted {
		c.Maybe++
		lost := Attempt{Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonWorkerLost}
		return Lapse{Attempt: lost, Maybe: true, State: notifier.StateUnknown, Reason: notifier.ReasonWorkerLost}
	}
	l := Lapse{Attempt: Attempt{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonLeaseLapsed}, Maybe: c.Order != notifier.OrderClaimFirst}
	if l.Maybe {
		l.Attempt.Outcome = notifier.OutcomeUnknown
	}
	c.Tries++
	c.Maybe += boolToInt(l.Maybe)
	l.State, l.Reason = Next(t.Retry, c.Tries, c.Maybe, c.Cancel)
	if l.Maybe && c.endsAsUnknown(l.State, t) {
		l.State, l.Reason = notifier.StateUnknown, notifier.ReasonWorkerLost
	}
	if !l.Maybe || l.State != notifier.StatePending || t.Retry.MaxUnknown > 0 {
		return l
	}
	l.After = lapseBackoff(t.Retry, c.Lapses+1, c.TimeLeft, rand.Float64())
	return l
}

// endsAsUnknown reports whether the policy prefers an unknown outcome to the state next, from which a retry, a fallback
// or a redrive could duplicate an attempt that may have arrived.
func (c *Course) endsAsUnknown(next notifier.State, t *notifier.Terms) bool {
	if reach.AtMostOnce(c.Order, t) {
		return next == notifier.StatePending || next == notifier.StateSuppressed || next == notifier.StateDead
	}
	return t.Unknown == notifier.UnknownResendKeyed && next == notifier.StateDead
}
