package demo

import (
	"context"
	"fmt"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/text/phrase"
)

// audit holds the ledger's records and the provider log after all deliveries have finished.
type audit struct {
	notifications []*notifier.Notification
	all           []*loggedDelivery
	byID          map[string]*loggedDelivery
	requests      int
	// strays describes the provider requests that match no delivery.
	strays []string
	// made holds the client's own counts, and counted holds the counts from the servers' metrics.
	made       totals
	counted    totals
	unexpected []string
	scenes     int
}

// loggedDelivery is a delivery with its entries in the provider log.
type loggedDelivery struct {
	*notifier.DeliveryState
	typ      string
	order    notifier.Order
	requests []*simulate.Entry
}

func (c *loggedDelivery) countEffects() (n int) {
	for _, e := range c.requests {
		if e.TookEffect {
			n++
		}
	}
	return n
}

// requestsThatMayTakeEffect returns the requests that the provider did not defer with a transient error.
func (c *loggedDelivery) requestsThatMayTakeEffect() (may []*simulate.Entry) {
	for _, e := range c.requests {
		if e.MayTakeEffect {
			may = append(may, e)
		}
	}
	return may
}

// requestNumber returns the position of e among the delivery's requests, starting at 1.
func (c *loggedDelivery) requestNumber(e *simulate.Entry) int { return slices.Index(c.requests, e) + 1 }

// findAttempt returns the attempt with the given fence, or nil. Outcomes that were recorded after
// the lease was lost count too.
func (c *loggedDelivery) findAttempt(fence int64) *notifier.AttemptView {
	i := slices.IndexFunc(c.Attempts, func(a notifier.AttemptView) bool { return a.Fence == fence })
	if i < 0 {
		return nil
	}
	return &c.Attempts[i]
}

func (c *loggedDelivery) String() string { return fmt.Sprintf("%s %s %s", c.typ, c.Channel, c.ID) }

// checkResult is the result of checking one guarantee.
type checkResult struct {
	rule string
	// of describes how much was checked, such as "19 deliveries".
	of         string
	violations []string
	// guarantee is true for the checks of at-most-once and at-least-once delivery.
	guarantee bool
}

func (r *checkResult) addViolation(format string, args ...any) {
	r.violations = append(r.violations, fmt.Sprintf(format, args...))
}

func (d *demo) loadAudit(ctx context.Context) (*audit, error) {
	j := &audit{byID: map[string]*loggedDelivery{}, counted: d.counted, unexpected: d.unexpected, scenes: d.played}
	if err := d.addMetrics(ctx, &j.counted); err != nil {
		return nil, err
	}
	for _, in := range d.intents {
		n, err := d.API.Get(ctx, in.id)
		if err != nil {
			return nil, err
		}
		j.notifications = append(j.notifications, n)
		j.made.accepted++
		j.made.repeats += float64(in.repeats)
		for i := range n.Deliveries {
			c := &loggedDelivery{DeliveryState: &n.Deliveries[i], typ: n.Type, order: n.Order}
			j.all, j.byID[c.ID.String()] = append(j.all, c), c
		}
	}
	entries, err := d.Log()
	if err != nil {
		return nil, err
	}
	j.requests = len(entries)
	for i := range entries {
		e := &entries[i]
		if c := j.byID[e.Delivery]; c != nil {
			c.requests = append(c.requests, e)
			continue
		}
		j.strays = append(j.strays, fmt.Sprintf("%s %q: not in the ledger", e.Channel, e.Delivery))
	}
	return j, nil
}

func (j *audit) runChecks() []*checkResult {
	return []*checkResult{j.checkAtMostOnce(), j.checkAtLeastOnce(), j.checkResends(), j.checkOneRequestPerAttempt(), j.checkRequestsInLedger(), j.checkSentAttempts(), j.checkPossibleEffects(), j.checkFinished(), j.checkCounts(), j.checkScenes()}
}

func (j *audit) deliveriesWithOrder(order notifier.Order) (some []*loggedDelivery) {
	for _, c := range j.all {
		if c.order == order {
			some = append(some, c)
		}
	}
	return some
}

// checkAtMostOnce checks that claim_first made at most one request that could take effect per
// notification, channel and address. It relies on the provider log alone.
func (j *audit) checkAtMostOnce() *checkResult {
	some := j.deliveriesWithOrder(notifier.OrderClaimFirst)
	r := &checkResult{rule: "claim_first: at most one message each", guarantee: true, of: phrase.Count(len(some), "delivery")}
	type effect struct {
		id               notifier.ID
		channel, address string
	}
	asked, took := map[effect]int{}, map[effect]int{}
	for _, c := range some {
		for _, e := range c.requestsThatMayTakeEffect() {
			at := effect{c.ID.Notification, e.Channel, e.Address}
			if asked[at]++; e.TookEffect {
				took[at]++
			}
			if asked[at] > 1 {
				r.addViolation("%s: %d effects from %d requests", c, took[at], asked[at])
			}
		}
	}
	return r
}

// checkAtLeastOnce checks that each send_first delivery has an effect or a recorded reason for
// having none.
func (j *audit) checkAtLeastOnce() *checkResult {
	some := j.deliveriesWithOrder(notifier.OrderSendFirst)
	r := &checkResult{rule: "send_first: at least one message each, or a reason", guarantee: true, of: phrase.Count(len(some), "delivery")}
	for _, c := range some {
		if c.countEffects() > 0 {
			continue
		}
		switch c.State {
		case notifier.StateRejected, notifier.StateSuppressed, notifier.StateExpired, notifier.StateDead, notifier.StateCancelled, notifier.StateUnknown:
			if c.Reason == notifier.ReasonNone {
				r.addViolation("%s: no effect, and %s without a reason", c, c.State)
			}
		case notifier.StateSent, notifier.StateDelivered, notifier.StatePending, notifier.StateSending:
			r.addViolation("%s: no effect, but the ledger state is %s", c, c.State)
		}
	}
	return r
}

// checkResends checks that send_first resends a message unchanged, and only after the ledger
// recorded an unknown outcome or a rejection.
func (j *audit) checkResends() *checkResult {
	r, n := &checkResult{rule: "send_first: same id, only after unknown or rejected"}, 0
	for _, c := range j.deliveriesWithOrder(notifier.OrderSendFirst) {
		may := c.requestsThatMayTakeEffect()
		slices.SortStableFunc(may, func(a, b *simulate.Entry) int { return int(a.Fence - b.Fence) })
		for i := 1; i < len(may); i++ {
			n++
			a := c.findAttempt(may[i-1].Fence)
			if may[i].EffectKey != may[0].EffectKey || may[i].BodyHash != may[0].BodyHash {
				r.addViolation("%s: request %d differs from the first in id or content", c, c.requestNumber(may[i]))
			}
			if a == nil || !allowsResend(a) {
				r.addViolation("%s: request %d was retried but is not recorded as unknown or rejected", c, c.requestNumber(may[i-1]))
			}
		}
	}
	r.of = phrase.Count(n, "resend")
	return r
}

// allowsResend reports whether an attempt's outcome permits another request. An invalid address and
// bad content are permanent failures.
func allowsResend(a *notifier.AttemptView) bool {
	refused := a.Outcome == notifier.OutcomeRejected.String() && a.Reason == notifier.ReasonRefused
	return refused || a.Outcome == notifier.OutcomeUnknown.String() && a.Reason != notifier.ReasonNone
}

func (j *audit) checkOneRequestPerAttempt() *checkResult {
	r := &checkResult{rule: "at most one request per attempt", of: phrase.Count(j.requests, "request")}
	for _, c := range j.all {
		seen := map[int64]bool{}
		for _, e := range c.requests {
			if seen[e.Fence] {
				r.addViolation("%s: two requests for the attempt with fence %d", c, e.Fence)
			}
			seen[e.Fence] = true
		}
	}
	return r
}

// checkRequestsInLedger checks that every provider request matches a recorded attempt.
func (j *audit) checkRequestsInLedger() *checkResult {
	r := &checkResult{rule: "each matches an attempt in the ledger", of: phrase.Count(j.requests, "request"), violations: j.strays}
	for _, c := range j.all {
		for _, e := range c.requests {
			if c.findAttempt(e.Fence) == nil {
				r.addViolation("%s: the ledger has no attempt for request %d", c, c.requestNumber(e))
			}
		}
	}
	return r
}

// checkSentAttempts checks that the provider accepted each attempt that is recorded as sent. A
// successful lookup may match any request.
func (j *audit) checkSentAttempts() *checkResult {
	r, n := &checkResult{rule: "each was accepted by the provider"}, 0
	for _, c := range j.all {
		for _, a := range c.Attempts {
			if a.Outcome != notifier.OutcomeSent.String() {
				continue
			}
			n++
			if !slices.ContainsFunc(c.requests, func(e *simulate.Entry) bool { return (e.Fence == a.Fence || isLookup(&a)) && e.TookEffect }) {
				r.addViolation("%s: the attempt with fence %d is recorded as sent, but the provider did not accept it", c, a.Fence)
			}
		}
	}
	r.of = phrase.Count(n, "sent attempt")
	return r
}

// checkPossibleEffects checks that the ledger never understates how many copies arrived.
func (j *audit) checkPossibleEffects() *checkResult {
	r := &checkResult{rule: "none exceeds its possible_effects", of: phrase.Count(len(j.all), "delivery")}
	for _, c := range j.all {
		if n := c.countEffects(); n > c.PossibleEffects {
			r.addViolation("%s: %d effects, but possible_effects is %d", c, n, c.PossibleEffects)
		}
	}
	return r
}

func (j *audit) checkFinished() *checkResult {
	r := &checkResult{rule: "each reached a final state", of: phrase.Count(len(j.all), "delivery")}
	for _, c := range j.all {
		if !c.State.Finished() {
			r.addViolation("%s: it is still %s", c, c.State)
		}
	}
	return r
}

// checkCounts checks that the client, the ledger and the metrics of all servers, including killed
// ones, agree.
func (j *audit) checkCounts() *checkResult {
	kept := totals{accepted: float64(len(j.notifications))}
	for _, n := range j.notifications {
		kept.repeats += float64(n.Repeats)
	}
	r := &checkResult{rule: "client, ledger and metrics counts agree", of: phrase.Count(len(j.notifications), "notification")}
	for _, o := range []struct {
		who string
		totals
	}{{"the client counted", j.made}, {"the metrics report", totals{j.counted.accepted, j.counted.repeats, 0}}} {
		if o.totals != kept {
			r.addViolation("%s %.0f notifications and %.0f replays; the ledger has %.0f and %.0f", o.who, o.accepted, o.repeats, kept.accepted, kept.repeats)
		}
	}
	if n := j.counted.failedAssertions; n > 0 {
		r.addViolation("the servers counted %.0f failed assertions", n)
	}
	return r
}

func (j *audit) checkScenes() *checkResult {
	return &checkResult{rule: "each had the expected result", of: phrase.Count(j.scenes, "scene"), violations: j.unexpected}
}

// isLookup reports whether a records a provider lookup rather than a send.
func isLookup(a *notifier.AttemptView) bool { return a.Late && a.StartedAt == nil }
