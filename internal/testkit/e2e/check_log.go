package e2e

import (
	"fmt"
	"slices"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

// Violation is an inconsistency between the providers' log and the ledger.
type Violation struct {
	// Rule is one of the rules listed at CheckLog.
	Rule     string
	Delivery string
	what     string
}

func (b Violation) String() string { return fmt.Sprintf("%s %s: %s", b.Rule, b.Delivery, b.what) }

// CheckLog compares the providers' log with the ledger's record of all accepted notifications,
// which must have finished. It checks these rules:
//
//	J1    No attempt (delivery and fence) makes two requests.
//	J2    A claim_first delivery makes at most one request that may take effect.
//	J3    That request belongs to the last attempt, which is not recorded as unsent.
//	J4    A sent delivery or attempt took effect. No delivery has more effects than its
//	      possible_effects, not counting rejected send_first requests.
//	J5    A send_first request is repeated only after an unknown outcome or a rejection.
//	J6    Every request matches a delivery and an attempt in the ledger.
//	J7    The totals agree. claim_first requests equal the sent and rejected deliveries plus
//	      some unknown ones. send_first duplicates do not exceed the attempts that justify one.
//	rest  Every delivery has finished.
func CheckLog(entries []simulate.Entry, notifications []notifier.Notification) []Violation {
	c := logCheck{byID: map[string]*loggedDelivery{}}
	for i := range notifications {
		n := &notifications[i]
		for j := range n.Deliveries {
			d := &loggedDelivery{order: n.Order, DeliveryState: &n.Deliveries[j]}
			c.byID[d.ID.String()] = d
			c.all = append(c.all, d)
		}
	}
	for i := range entries {
		c.matchRequestToDelivery(&entries[i])
	}
	for _, d := range c.all {
		c.checkDelivery(d)
		switch d.order {
		case notifier.OrderClaimFirst:
			c.checkClaimFirst(d)
		case notifier.OrderSendFirst:
			c.checkSendFirst(d)
		default:
			c.fail("J6", d, "its order is %q", d.order)
		}
	}
	c.checkTotals()
	return c.found
}

type loggedDelivery struct {
	order notifier.Order
	*notifier.DeliveryState
	// lines holds the provider's log entries for requests that may have taken effect.
	lines []*simulate.Entry
	// refused holds the requests that the provider did not process, such as throttled ones.
	refused []*simulate.Entry
}

// findAttempt returns the attempt with the given fence, ignoring responses that were recorded late.
func (d *loggedDelivery) findAttempt(fence int64) *notifier.AttemptView {
	for i := range d.Attempts {
		if a := &d.Attempts[i]; a.Fence == fence && !a.Late {
			return a
		}
	}
	return nil
}

// hasCertainOutcome reports whether the provider is recorded as having accepted or rejected the message.
func (d *loggedDelivery) hasCertainOutcome() bool {
	return d.State == notifier.StateSent || d.State == notifier.StateDelivered || d.State == notifier.StateRejected
}

func (d *loggedDelivery) lastFence() (fence int64) {
	for i := range d.Attempts {
		fence = max(fence, d.Attempts[i].Fence)
	}
	return fence
}

// countPossibleArrivals returns the number of requests that may have arrived. Rejected requests are excluded only
// under send_first.
func (d *loggedDelivery) countPossibleArrivals() (n int) {
	for _, e := range d.lines {
		if a := d.findAttempt(e.Fence); d.order != notifier.OrderSendFirst || a == nil || !wasRefused(a) {
			n++
		}
	}
	return n
}

type logCheck struct {
	byID  map[string]*loggedDelivery
	all   []*loggedDelivery
	found []Violation
}

func (c *logCheck) fail(rule string, d *loggedDelivery, format string, args ...any) {
	c.found = append(c.found, Violation{rule, d.ID.String(), fmt.Sprintf(format, args...)})
}

func (c *logCheck) matchRequestToDelivery(e *simulate.Entry) {
	d := c.byID[e.Delivery]
	if d == nil {
		c.found = append(c.found, Violation{"J6", e.Delivery, "the ledger does not know the delivery"})
		return
	}
	if d.findAttempt(e.Fence) == nil {
		c.fail("J6", d, "the ledger has no attempt under fence %d", e.Fence)
	}
	if slices.ContainsFunc(append(slices.Clone(d.lines), d.refused...), func(o *simulate.Entry) bool { return o.Fence == e.Fence }) {
		c.fail("J1", d, "fence %d is there twice", e.Fence)
	}
	if e.MayTakeEffect {
		d.lines = append(d.lines, e)
	} else {
		d.refused = append(d.refused, e)
	}
}

// checkDelivery checks the rules that apply to both orders.
func (c *logCheck) checkDelivery(d *loggedDelivery) {
	effects := 0
	for _, e := range d.lines {
		if e.TookEffect {
			effects++
		}
	}
	if effects > d.PossibleEffects {
		c.fail("J4", d, "%d effects, possible_effects %d", effects, d.PossibleEffects)
	}
	for _, a := range d.Attempts {
		if a.Outcome != notifier.OutcomeSent.String() {
			continue
		}
		if !slices.ContainsFunc(d.lines, func(e *simulate.Entry) bool { return e.Fence == a.Fence && e.TookEffect }) {
			c.fail("J4", d, "its attempt %d is sent and the provider has no effect of it", a.Fence)
		}
	}
	switch d.State {
	case notifier.StateSent, notifier.StateDelivered:
		if effects == 0 {
			c.fail("J4", d, "%s without an effect", d.State)
		}
	case notifier.StateSuppressed, notifier.StateExpired, notifier.StateCancelled, notifier.StateDead:
		if n := d.countPossibleArrivals(); n > d.PossibleEffects {
			c.fail("J4", d, "%s with %d requests, possible_effects %d", d.State, n, d.PossibleEffects)
		}
	case notifier.StateRejected, notifier.StateUnknown:
	case notifier.StatePending, notifier.StateSending:
		c.fail("rest", d, "it is still %s", d.State)
	}
}

func (c *logCheck) checkClaimFirst(d *loggedDelivery) {
	if len(d.lines) > 1 {
		c.fail("J2", d, "%d requests that may take effect", len(d.lines))
	}
	for _, e := range d.lines {
		a := d.findAttempt(e.Fence)
		if a == nil {
			continue // reported as J6
		}
		if a.Outcome == notifier.OutcomeNotSent.String() || a.Fence != d.lastFence() {
			c.fail("J3", d, "a request under fence %d, of which the ledger says %s %s", e.Fence, a.Outcome, a.Reason)
		}
	}
	ended := d.hasCertainOutcome() || d.State == notifier.StateUnknown
	if !ended && len(d.lines) > 0 {
		c.fail("J4", d, "%s with %d requests", d.State, len(d.lines))
	}
}

func (c *logCheck) checkSendFirst(d *loggedDelivery) {
	for _, e := range d.lines {
		last := !slices.ContainsFunc(d.lines, func(o *simulate.Entry) bool { return o.Fence > e.Fence })
		if a := d.findAttempt(e.Fence); !last && a != nil && !justifiesRetry(a) {
			c.fail("J5", d, "fence %d was followed by a further request; its attempt says %s %s", e.Fence, a.Outcome, a.Reason)
		}
	}
}

// justifiesRetry reports whether an attempt allows another request: its outcome is unknown, or it was
// rejected with a transient error.
func justifiesRetry(a *notifier.AttemptView) bool {
	return a.Outcome == notifier.OutcomeUnknown.String() && a.Reason != notifier.ReasonNone || wasRefused(a)
}

// wasRefused reports whether an attempt was rejected for a reason other than an invalid address or bad
// content, which are always final.
func wasRefused(a *notifier.AttemptView) bool {
	return a.Outcome == notifier.OutcomeRejected.String() && a.Reason == notifier.ReasonRefused
}

// checkTotals compares the overall counts, which detects errors that per-delivery checks miss.
func (c *logCheck) checkTotals() {
	requests, reached, licensed := map[notifier.Order]int{}, map[notifier.Order]int{}, 0
	certain, unknown := 0, 0
	for _, d := range c.all {
		requests[d.order] += len(d.lines)
		if len(d.lines) > 0 {
			reached[d.order]++
		}
		switch {
		case d.order == notifier.OrderSendFirst:
			for i := range d.Attempts {
				// A rejection of the last attempt ended the delivery, so it justifies no retry.
				if a := &d.Attempts[i]; justifiesRetry(a) && !(wasRefused(a) && a.Fence == d.lastFence()) {
					licensed++
				}
			}
		case d.State == notifier.StateUnknown:
			unknown++
		case d.hasCertainOutcome():
			certain++
		}
	}
	if seen := requests[notifier.OrderClaimFirst] - certain; seen < 0 || seen > unknown {
		c.found = append(c.found, Violation{"J7", "claim_first", fmt.Sprintf("%d requests, %d sent or rejected, %d unknown",
			requests[notifier.OrderClaimFirst], certain, unknown)})
	}
	if repeats := requests[notifier.OrderSendFirst] - reached[notifier.OrderSendFirst]; repeats > licensed {
		c.found = append(c.found, Violation{"J7", "send_first", fmt.Sprintf("%d repeats, %d attempts that license one", repeats, licensed)})
	}
}

// NotificationIDOf returns the ID of a provider request's notification.
func NotificationIDOf(t testing.TB, e simulate.Entry) string {
	t.Helper()
	d, err := notifier.ParseDeliveryID(e.Delivery)
	if err != nil {
		t.Fatal(err)
	}
	return d.Notification.String()
}
