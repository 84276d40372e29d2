package dashboard

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

// answers says in sentences what became of deliveries.
type answers struct {
	now time.Time
	// policy is that of their type; nil: it is not known.
	policy *policy.Policy
}

// clock is a time within a sentence.
func (a *answers) clock(t time.Time) string { return newTimestamp(t, a.now).Clock() }

// notification is the answer about all that is still to be counted: what a person has
// sent again is told by the delivery as which it was.
func (a *answers) notification(n *notifier.Notification) string {
	var current []*notifier.DeliveryState
	before := 0 // may have arrived of those that were sent again
	for i := range n.Deliveries {
		if d := &n.Deliveries[i]; !did(d, notifier.ActRedrive) {
			current = append(current, d)
		} else {
			before += d.PossibleEffects
		}
	}
	if len(current) == 1 {
		all := *current[0]
		all.PossibleEffects += before
		return a.delivery(&all)
	}
	if len(current) == 0 {
		return "Sent to nobody: it has no addresses"
	}
	if text := routeAnswer(current); text != "" {
		return text
	}
	count := map[notifier.State]int{}
	for _, d := range current {
		if did(d, notifier.ActNotSent) {
			continue // a person found out that it was not sent
		}
		count[d.State]++
	}
	sent, unknown := count[notifier.StateSent]+count[notifier.StateDelivered], count[notifier.StateUnknown]
	open := count[notifier.StatePending] + count[notifier.StateSending]
	text := fmt.Sprintf("Sent to %d of %d addresses", sent, len(current))
	if sent == len(current) {
		return fmt.Sprintf("Sent to all %d addresses", sent)
	}
	for _, rest := range []struct {
		n    int
		what string
	}{{unknown, "may or may not have arrived"}, {open, "still to go"}, {len(current) - sent - unknown - open, "not sent"}} {
		if rest.n > 0 {
			text += fmt.Sprintf(", %d %s", rest.n, rest.what)
		}
	}
	return text
}

// routeAnswer names the steps of a route that were sent, or returns "" if there are none.
// Counting addresses instead would present an unused fallback as a failure.
func routeAnswer(deliveries []*notifier.DeliveryState) string {
	steps := 0
	for _, d := range deliveries {
		steps = max(steps, d.Hop)
	}
	var sent []string
	doubt := ""
	for _, d := range deliveries {
		switch {
		case d.Hop == 0 || d.RedriveOf != notifier.DeliveryID{}:
			return ""
		case d.State == notifier.StateSent || d.State == notifier.StateDelivered:
			sent = append(sent, fmt.Sprintf("%s.%s (step %d of %d)", d.Channel, d.Account, d.Hop, steps))
		case d.PossibleEffects > 0 && !did(d, notifier.ActNotSent):
			doubt = "; another delivery may also have arrived"
		}
	}
	if len(sent) == 0 {
		return ""
	}
	return "Sent by " + strings.Join(slices.Compact(sent), " and ") + doubt
}

// delivery is the answer about one: was it sent, how often, and why not.
func (a *answers) delivery(d *notifier.DeliveryState) string {
	switch d.State {
	case notifier.StateSent:
		return a.sent(d)
	case notifier.StateDelivered:
		return a.delivered(d)
	case notifier.StateSending:
		return a.sending(d)
	case notifier.StateUnknown:
		if by := whoSaid(d, notifier.ActNotSent); by != "" {
			return "Not sent, as " + by + " found out"
		}
		return times("May or may not have arrived", d.PossibleEffects) + ": " + a.why(d)
	case notifier.StatePending:
		if d.PossibleEffects == 0 {
			return "Not sent yet: " + a.why(d)
		}
		return sentenceStart(arrivals(d.PossibleEffects)) + ", and is tried again: " + a.why(d)
	case notifier.StateRejected, notifier.StateSuppressed, notifier.StateExpired, notifier.StateDead, notifier.StateCancelled:
	}
	if d.PossibleEffects == 0 || d.State == notifier.StateRejected {
		return "Not sent: " + a.why(d)
	}
	return sentenceStart(arrivals(d.PossibleEffects)) + ", and is not tried again: " + a.why(d)
}

func sentenceStart(s string) string { return strings.TrimSuffix(sentence(s), ".") }

// times adds how often, where it may have been more than once.
func times(s string, n int) string {
	if n > 1 {
		return fmt.Sprintf("%s up to %d times", s, n)
	}
	return s
}

func (a *answers) sent(d *notifier.DeliveryState) string {
	how := "Sent once"
	if d.PossibleEffects > 1 {
		how = times("Sent, and may have arrived", d.PossibleEffects)
	}
	if at := takenAt(d); !at.IsZero() {
		return how + "; " + providers[d.Channel] + " took it " + a.clock(at)
	}
	if by := whoSaid(d, notifier.ActSent); by != "" {
		return "Sent, as " + by + " found out"
	}
	return how
}

func (a *answers) delivered(d *notifier.DeliveryState) string {
	how := "Delivered"
	for _, r := range d.Receipts {
		if r.State == notifier.StateDelivered {
			how = "Delivered " + a.clock(r.At)
			break
		}
	}
	if d.PossibleEffects > 1 {
		return times(how+", and may have arrived", d.PossibleEffects)
	}
	return how + ", once"
}

func (a *answers) sending(d *notifier.DeliveryState) string {
	text := "Being sent now"
	if n := len(d.Attempts); n > 0 && d.Attempts[n-1].StartedAt != nil {
		text = "Being sent since " + a.clock(*d.Attempts[n-1].StartedAt)
	}
	if d.PossibleEffects > 1 {
		return times(text+", and may have arrived", d.PossibleEffects)
	}
	return text
}

// why is what a delivery waits for, or ended by, and when it goes on.
func (a *answers) why(d *notifier.DeliveryState) string {
	switch {
	case d.Reason == notifier.ReasonNextChannel:
		return sayings[d.Reason].why // it has no attempt scheduled
	case d.Reason == notifier.ReasonGaveUp && d.RedriveOf == notifier.DeliveryID{}:
		return "the route skipped or left this step"
	}
	why, next := sayings[d.Reason].why, ", next attempt "
	if why == "" {
		why = string(d.Reason)
	}
	if d.Reason == notifier.ReasonCap || d.Reason == notifier.ReasonCapped {
		next = ", frees "
		if names := a.caps(d); names != "" {
			why = "cap " + names
		}
	}
	if d.State == notifier.StatePending && d.NextAttemptAt != nil && d.NextAttemptAt.After(a.now) {
		why += next + a.clock(*d.NextAttemptAt)
	}
	return why
}

// caps are the names of the caps that can have held a delivery back.
func (a *answers) caps(d *notifier.DeliveryState) string {
	if a.policy == nil {
		return ""
	}
	then := notifier.CapSuppress
	if d.Reason == notifier.ReasonCap {
		then = notifier.CapDefer
	}
	var names []string
	for _, c := range a.policy.Caps {
		if c.Then == then && (len(c.On) == 0 || slices.Contains(c.On, d.Channel)) {
			names = append(names, c.Name)
		}
	}
	return strings.Join(names, " or ")
}

// takenAt is when the provider took the message, the first time.
func takenAt(d *notifier.DeliveryState) time.Time {
	for _, at := range d.Attempts {
		if at.Outcome == notifier.OutcomeSent.String() && at.FinishedAt != nil {
			return *at.FinishedAt
		}
	}
	return time.Time{}
}

// endedAt is when the last attempt ended, of those that decided the outcome.
func endedAt(d *notifier.DeliveryState) (end time.Time) {
	for _, at := range d.Attempts {
		if t := at.FinishedAt; !at.Late && t != nil && t.After(end) {
			end = *t
		}
	}
	return end
}

// did reports whether a person did something about a delivery.
func did(d *notifier.DeliveryState, act notifier.ActKind) bool {
	return slices.ContainsFunc(d.Acts, func(v notifier.ActView) bool { return v.Act == act })
}

// whoSaid is who did something about a delivery; empty: nobody.
func whoSaid(d *notifier.DeliveryState, act notifier.ActKind) string {
	for _, v := range d.Acts {
		if v.Act == act {
			return v.By
		}
	}
	return ""
}
