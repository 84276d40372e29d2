package features

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// pushDeadline is give_up_after in examples/policies/login_code.yaml.
const pushDeadline = 20 * time.Second

// providerRecords holds what the providers have on record, by delivery ID.
type providerRecords struct {
	requests map[string][]simulate.Entry
	// receipts holds the final states that the providers have reported.
	receipts map[string]notifier.State
}

// checkOutcomes compares each message in d.sent, and its record in notifications, with the providers' records.
func (d *day) checkOutcomes(notifications []notifier.Notification, p providerRecords) {
	const maxReported = 20
	problems := 0
	for i, m := range d.sent {
		n := &notifications[i]
		d.countOutcome(m, n)
		problem := cmp.Or(p.checkArrival(m, n), p.checkFallback(m, n), p.checkStates(n))
		if problem == "" {
			continue
		}
		problems++
		if problems <= maxReported {
			timeline, _ := json.Marshal(n)
			d.t.Errorf("%s: %s", problem, timeline)
		}
	}
	if problems > maxReported {
		d.t.Errorf("%d more notifications have a wrong outcome", problems-maxReported)
	}
}

// countOutcome counts the outcomes without which the checks would prove little.
func (d *day) countOutcome(m *dayMessage, n *notifier.Notification) {
	first := &n.Deliveries[0]
	if len(first.Receipts) > 0 {
		d.count(fmt.Sprintf("%s %s by receipt", first.Channel, first.State))
	}
	if m.hasFallback() && n.Deliveries[len(n.Deliveries)-1].Arrived() {
		d.count("fallback of " + m.Type)
	}
	if n.AcceptedAt.Before(d.created) && first.Arrived() {
		d.count("stored reminder")
	}
}

// checkArrival describes how the requests for a message's first address differ from what its recipient expects.
func (p providerRecords) checkArrival(m *dayMessage, n *notifier.Notification) (problem string) {
	made := p.requests[n.Deliveries[0].ID.String()]
	switch arrived := e2e.CountEffects(made); {
	case arrived > 1: // no provider loses a response, so even send_first has no cause for a duplicate
		return "duplicated"
	case len(made) > 0 && made[0].Time.Before(m.SendAt):
		return "sent early"
	case m.want == mustNotArrive && len(made) > 0:
		return "sent although the recipient was suppressed or erased"
	case m.want == mustArrive && arrived == 0 && !p.fellBackAtDeadline(n):
		return "lost"
	}
	return ""
}

// checkFallback requires exactly one SMS if a route's first hop failed, and otherwise none.
func (p providerRecords) checkFallback(m *dayMessage, n *notifier.Notification) (problem string) {
	if !m.hasFallback() {
		return ""
	}
	first := n.Deliveries[0].ID.String()
	failed := e2e.CountEffects(p.requests[first]) == 0 || p.receipts[first] == notifier.StateRejected
	want := 0
	if failed || p.fellBackAtDeadline(n) {
		want = 1
	}
	if got := e2e.CountEffects(p.fallbackRequests(n)); got != want {
		return fmt.Sprintf("%d fallbacks arrived instead of %d", got, want)
	}
	return ""
}

// fellBackAtDeadline reports whether a login code fell back because its push took too long, as during a restart.
func (p providerRecords) fellBackAtDeadline(n *notifier.Notification) bool {
	deadline := n.AcceptedAt.Add(pushDeadline)
	isEarly := func(e simulate.Entry) bool { return e.Time.Before(deadline) }
	if n.Type != "login_code" || n.Deliveries[0].EndedAt.Before(deadline) {
		return false
	}
	fallbacks := p.fallbackRequests(n)
	return len(fallbacks) > 0 && !slices.ContainsFunc(fallbacks, isEarly)
}

func (p providerRecords) fallbackRequests(n *notifier.Notification) (all []simulate.Entry) {
	for _, d := range n.Deliveries[1:] {
		all = append(all, p.requests[d.ID.String()]...)
	}
	return all
}

// checkStates requires that a message that a provider accepted has the state of its final receipt, or else is sent.
// e2e.CheckLog covers the messages that no provider accepted.
func (p providerRecords) checkStates(n *notifier.Notification) (problem string) {
	for _, d := range n.Deliveries {
		id := d.ID.String()
		want := cmp.Or(p.receipts[id], notifier.StateSent)
		if e2e.CountEffects(p.requests[id]) > 0 && d.State != want {
			return fmt.Sprintf("%s is %s, but %s according to its provider", id, d.State, want)
		}
	}
	return ""
}
