package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/storage/waitreason"
	"github.com/notifier/notifier/policy"
)

// summarizer describes outcomes in one sentence.
type summarizer struct {
	now time.Time
	// policy is nil if the type no longer has one.
	policy *policy.Policy
	// rewinds has the effect of lost commits on each delivery.
	rewinds map[notifier.DeliveryID]rewind
}

func (s *summarizer) formatTime(t time.Time) string { return newTimestamp(t, s.now).Clock() }

// currentDeliveries returns the deliveries to the main recipients. A redrive replaces its original, and before counts
// the possible effects of such originals.
func currentDeliveries(n *notifier.Notification) (current []*notifier.DeliveryState, before int) {
	for i := range n.Deliveries {
		if d := &n.Deliveries[i]; !reach.Has(d, notifier.ActRedrive) {
			current = append(current, d)
		} else {
			before += d.PossibleEffects
		}
	}
	if slices.ContainsFunc(current, func(d *notifier.DeliveryState) bool { return !d.Copy }) {
		current = slices.DeleteFunc(current, func(d *notifier.DeliveryState) bool { return d.Copy })
	}
	return current, before
}

// sharedFailure returns the failure headline of n's current deliveries, or "" unless all have the same one.
func sharedFailure(n *notifier.Notification) string {
	current, _ := currentDeliveries(n)
	var headlines []string
	for _, d := range current {
		headlines = append(headlines, failureHeadline(d))
	}
	if len(slices.Compact(headlines)) != 1 {
		return ""
	}
	return headlines[0]
}

// describeNotification summarizes the current deliveries.
func (s *summarizer) describeNotification(n *notifier.Notification) string {
	if n.Cancel {
		return capitalize(reach.DescribeCancellation(n))
	}
	current, before := currentDeliveries(n)
	if len(current) == 1 {
		all := *current[0]
		all.PossibleEffects += before
		return s.describeDelivery(&all)
	}
	if len(current) == 0 {
		return "Not sent: the notification has no addresses"
	}
	if text := routeSummary(current); text != "" {
		return text
	}
	var sent, unknown, open int
	caveat := ""
	for _, d := range current {
		hidden := s.rewinds[d.ID].hidesArrival(d)
		if hidden {
			caveat = "; more may have been sent before a restore"
		}
		switch {
		case d.Arrived():
			sent++
		case !d.State.Finished():
			open++
		case reach.PossiblyLost(d), hidden, hasBounced(d) && countUnbouncedEffects(d) > 0:
			unknown++
		}
	}
	text := fmt.Sprintf("Sent to %d of %d addresses", sent, len(current))
	if sent == len(current) {
		return fmt.Sprintf("Sent to all %d addresses", sent)
	}
	for _, rest := range []struct {
		n    int
		what string
	}{{unknown, "unknown"}, {open, "pending"}, {len(current) - sent - unknown - open, "not sent"}} {
		if rest.n > 0 {
			text += fmt.Sprintf(", %d %s", rest.n, rest.what)
		}
	}
	return text + caveat
}

// routeSummary names the steps of a route that were sent or lack their receipt, or returns "" if there are none.
// Counting addresses instead would present an unused fallback as a failure.
func routeSummary(deliveries []*notifier.DeliveryState) string {
	steps := 0
	for _, d := range deliveries {
		steps = max(steps, d.Hop)
	}
	var sent, unconfirmed []string
	doubt := ""
	for _, d := range deliveries {
		step := fmt.Sprintf("%s.%s (step %d of %d)", d.Channel, d.Account, d.Hop, steps)
		switch {
		case d.Hop == 0:
			return ""
		case d.Copy:
		case reach.LacksReceipt(d):
			unconfirmed = append(unconfirmed, step)
		case d.Arrived():
			sent = append(sent, step)
		case reach.MayHaveArrived(d) && !reach.Has(d, notifier.ActNotSent):
			doubt = "; another delivery may also have arrived"
		}
	}
	var clauses []string
	if len(sent) > 0 {
		clauses = append(clauses, "sent by "+strings.Join(slices.Compact(sent), " and "))
	}
	if len(unconfirmed) > 0 {
		clauses = append(clauses, "no receipt confirms that "+strings.Join(slices.Compact(unconfirmed), " or ")+" delivered it")
	}
	if len(clauses) == 0 {
		return ""
	}
	return capitalize(strings.Join(clauses, "; ")) + doubt
}

// describeDelivery states whether a delivery was sent, how many times, and why not.
func (s *summarizer) describeDelivery(d *notifier.DeliveryState) string {
	if d.State != notifier.StateSending && !d.Resent() && s.rewinds[d.ID].hidesArrival(d) {
		return s.describeHiddenArrival(d)
	}
	switch d.State {
	case notifier.StateSent:
		return s.describeSent(d)
	case notifier.StateDelivered:
		return s.describeDelivered(d)
	case notifier.StateSending:
		return s.describeSending(d)
	case notifier.StateUnknown:
		if by := reach.Action(d, notifier.ActNotSent).By; by != "" {
			return "Resolved as not sent by " + by
		}
		return "Outcome unknown" + ": " + s.describeReason(d)
	case notifier.StatePending:
		if d.Reason == notifier.ReasonStale {
			break
		}
		if d.PossibleEffects == 0 {
			return "Pending: " + s.describeReason(d)
		}
		return capitalize(describeEffects(d.PossibleEffects)) + " and will be retried: " + s.describeReason(d)
	case notifier.StateRejected, notifier.StateSuppressed, notifier.StateExpired, notifier.StateDead, notifier.StateCancelled:
	}
	if d.Arrived() && reach.Has(d, notifier.ActSent) {
		return "Resolved as sent by " + reach.Action(d, notifier.ActSent).By
	}
	if d.Arrived() {
		return "Sent, as " + peerOf(d.Channel) + " confirmed after the delivery had ended"
	}
	if d.State == notifier.StatePending && d.PossibleEffects == 0 {
		return "Will not be sent: " + s.describeReason(d)
	}
	if d.Resent() {
		return "Resent after it failed: " + s.describeReason(d)
	}
	if !reach.MayHaveArrived(d) && countUnbouncedEffects(d) == 0 {
		return "Not sent: " + s.describeReason(d)
	}
	return capitalize(describeEffects(countUnbouncedEffects(d))) + " and will not be retried: " + s.describeReason(d)
}

// describeHiddenArrival describes a delivery whose only send may be missing from a restored ledger.
func (s *summarizer) describeHiddenArrival(d *notifier.DeliveryState) string {
	if d.State == notifier.StatePending && d.Reason != notifier.ReasonStale {
		return "Pending, but may have been sent before a restore: " + s.describeReason(d)
	}
	return "May have been sent before a restore, and will not be retried: " + s.describeReason(d)
}

func capitalize(s string) string { return strings.TrimSuffix(formatSentence(s), ".") }

// appendCopyCount appends the number of possible copies if there can be more than one.
func appendCopyCount(s string, n int) string {
	if n > 1 {
		return fmt.Sprintf("%s up to %d times", s, n)
	}
	return s
}

// possiblyRepeated qualifies a send that may duplicate one that the ledger lost.
const possiblyRepeated = ", possibly for a second time after a restore"

func (s *summarizer) describeSent(d *notifier.DeliveryState) string {
	r := s.rewinds[d.ID]
	text := "Sent once"
	switch {
	case d.PossibleEffects > 1:
		text = appendCopyCount("Sent, and may have arrived", d.PossibleEffects)
	case r.mayLackSend:
		text = "Sent" + possiblyRepeated
	case !r.recoveredAt.IsZero():
		text = "Sent before a restore"
	}
	if reach.LacksReceipt(d) {
		text += ", but no receipt reports it as delivered"
	}
	if at := cmp.Or(r.recoveredAt, sentAt(d)); !at.IsZero() {
		return text + "; accepted by " + channeltable.Rows[d.Channel].Provider + " at " + s.formatTime(at)
	}
	if by := reach.Action(d, notifier.ActSent).By; by != "" {
		return "Resolved as sent by " + by
	}
	return text
}

func (s *summarizer) describeDelivered(d *notifier.DeliveryState) string {
	text := "Delivered"
	for _, r := range d.Receipts {
		if r.State == notifier.StateDelivered {
			text = "Delivered at " + s.formatTime(r.At)
			break
		}
	}
	if d.PossibleEffects > 1 {
		return appendCopyCount(text+", and may have arrived", d.PossibleEffects)
	}
	if s.rewinds[d.ID].mayLackSend {
		return text + possiblyRepeated
	}
	return text
}

func (s *summarizer) describeSending(d *notifier.DeliveryState) string {
	text := "In flight"
	if n := len(d.Attempts); n > 0 && d.Attempts[n-1].StartedAt != nil {
		text = "In flight since " + s.formatTime(*d.Attempts[n-1].StartedAt)
	}
	if d.PossibleEffects > 1 {
		return appendCopyCount(text+", and may have arrived", d.PossibleEffects)
	}
	return text
}

// describeReason describes the reason and, for a pending delivery, the time of the next attempt.
func (s *summarizer) describeReason(d *notifier.DeliveryState) string {
	switch {
	case d.Reason == notifier.ReasonNextChannel:
		return reasons[d.Reason].meaning // it has no attempt scheduled
	case d.Reason == notifier.ReasonSuppression && causes[d.Cause] != "":
		return "blocked because " + causes[d.Cause]
	}
	why, next := explain(d, d.Reason).meaning, ", next attempt at "
	if waitreason.Rechecked.Has(d.Reason) {
		next = ", next check at "
	}
	if d.Reason == notifier.ReasonCap || d.Reason == notifier.ReasonCapped {
		next = " until "
		if names := s.describeFrequencyCaps(d); names != "" {
			why = "frequency cap " + names + " is reached"
		}
	}
	if d.State == notifier.StatePending && d.NextAttemptAt != nil && d.NextAttemptAt.After(s.now) {
		why += next + s.formatTime(*d.NextAttemptAt)
	}
	return why
}

// describeFrequencyCaps names the frequency caps that can have stopped a delivery.
func (s *summarizer) describeFrequencyCaps(d *notifier.DeliveryState) string {
	if s.policy == nil {
		return ""
	}
	then := notifier.CapSuppress
	if d.Reason == notifier.ReasonCap {
		then = notifier.CapDefer
	}
	var names []string
	for _, c := range s.policy.Caps {
		if (c.Then == then || s.mayAwaitRoom(d, &c)) && (len(c.On) == 0 || slices.Contains(c.On, d.Channel)) {
			names = append(names, c.Name)
		}
	}
	return strings.Join(names, " or ")
}

// mayAwaitRoom reports whether a delivery may be waiting briefly for c, a cap that otherwise drops its excess.
func (s *summarizer) mayAwaitRoom(d *notifier.DeliveryState, c *policy.Cap) bool {
	if d.Reason != notifier.ReasonCap || d.NextAttemptAt == nil || s.policy.SignIn {
		return false
	}
	rule := notifier.Cap{Then: c.Then, Scope: c.Scope, Window: c.Window}
	return rule.MaxWait() > 0 && d.NextAttemptAt.Sub(s.now) <= rule.MaxWait()
}

// sentAt returns when the provider first accepted the message.
func sentAt(d *notifier.DeliveryState) time.Time {
	for _, at := range d.Attempts {
		if at.Outcome == notifier.OutcomeSent.String() && at.FinishedAt != nil {
			return *at.FinishedAt
		}
	}
	return time.Time{}
}
