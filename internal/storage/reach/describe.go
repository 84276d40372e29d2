package reach

import (
	"fmt"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/phrase"
)

// DescribeHop describes d's place in the route of n and why the route left or skipped it. It
// returns "" if d is not part of a route or is a redrive.
func DescribeHop(n *notifier.Notification, d *notifier.DeliveryState) string {
	if d.Hop == 0 || IsRedrive(d) {
		return ""
	}
	r := routeProgress(n)
	step := fmt.Sprintf("step %d of %d", d.Hop, r.steps)
	switch {
	case d.Reason == notifier.ReasonNextChannel && r.unconfirmed == r.started:
		return fmt.Sprintf("%s: waiting for a receipt that reports step %d as delivered", step, r.started)
	case d.Reason == notifier.ReasonNextChannel:
		return fmt.Sprintf("%s: waiting for the outcome of step %d", step, r.started)
	case d.Reason == notifier.ReasonGaveUp:
		return step + ": " + r.explainGaveUp(n, d)
	case d.Hop >= r.started:
		return step
	case LacksReceipt(d):
		return step + ": no receipt reported it as delivered within give_up_after, so the route moved on"
	case countedAsSent(d):
		return step + ": confirmed only after the route had moved on"
	case !d.State.Finished():
		return step + ": unfinished at its give_up_after deadline, so the next step started too"
	}
	return fmt.Sprintf("%s: ended %s, so the route moved on", step, phrase.WithReason(string(d.State), d.Reason))
}

// explainGaveUp describes why delivery d of n ended with the reason gave_up.
func (r progress) explainGaveUp(n *notifier.Notification, d *notifier.DeliveryState) string {
	switch {
	case d.Hop < r.started:
		return "its give_up_after deadline passed, so the route moved on"
	case r.sent > 0 && r.sent < d.Hop:
		return fmt.Sprintf("not needed, because step %d was sent", r.sent)
	case d.Hop == r.started:
		return "its give_up_after deadline passed"
	}
	for _, e := range n.Deliveries {
		e.Acts = nil // describe the route as it was before any operator action
		if c := notifier.Classify(n.Order, e); e.Hop == r.started && c.Class == notifier.ClassDeclined {
			return fmt.Sprintf("skipped, because step %d ended %s", e.Hop, phrase.WithReason(string(e.State), e.Reason))
		}
	}
	return fmt.Sprintf("skipped to avoid a duplicate, because step %d may have arrived", r.started)
}

// progress is the state of a route, derived from its original deliveries.
type progress struct {
	steps   int
	started int // the last step known to have started
	sent    int // the first step that counted as sent, or zero
	// unconfirmed is the last step that was sent but lacks its receipt, or zero.
	unconfirmed int
}

func routeProgress(n *notifier.Notification) progress {
	r := progress{started: 1}
	for i := range n.Deliveries { // ordered by hop
		d := &n.Deliveries[i]
		if IsRedrive(d) {
			break
		}
		r.steps = d.Hop
		if hasStarted(d) {
			r.started = d.Hop
		}
		if r.sent == 0 && countedAsSent(d) {
			r.sent = d.Hop
		}
		if LacksReceipt(d) {
			r.unconfirmed = d.Hop
		}
	}
	return r
}

// hasStarted reports whether d proves that the route reached its step. A delivery can be
// skipped, cancelled or expired before its turn.
func hasStarted(d *notifier.DeliveryState) bool {
	return len(d.Attempts) > 0 || d.Reason != notifier.ReasonNextChannel && d.Reason != notifier.ReasonGaveUp &&
		d.State != notifier.StateCancelled && d.State != notifier.StateExpired
}

// countedAsSent reports whether d has counted as arrived for its route, even if it bounced later.
func countedAsSent(d *notifier.DeliveryState) bool {
	counts := func(r notifier.ReceiptView) bool { return !d.AwaitReceipt || r.State == notifier.StateDelivered }
	return Confirmed(d) || slices.ContainsFunc(d.Receipts, counts)
}

// DescribeCancellation describes the effect of a notification whose Cancel is true.
func DescribeCancellation(n *notifier.Notification) string {
	if n.State == notifier.StateCancelled {
		return "cancellation: stops this and all lower versions"
	}
	return "cancellation without effect: the entity has a higher version"
}
