package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
)

// event is a line of a timeline.
type event struct {
	At           timestamp
	What, Detail string
	// Advice is the sentence on the reason of an attempt.
	Advice string
}

// attemptWords say how an attempt ended, with the provider's name put in.
var attemptWords = map[string]string{
	"":                                      "%s is being called",
	notifier.OutcomeSent.String():           "%s took it",
	notifier.OutcomeRejected.String():       "%s refused it",
	notifier.OutcomeInvalidAddress.String(): "%s says that the address is dead",
	notifier.OutcomeNotSent.String():        "%s did not take it",
	notifier.OutcomeUnknown.String():        "%s gave no answer to rely on",
}

// timeline is all that happened to a delivery, by time.
func timeline(d *notifier.DeliveryState, now time.Time) (all []event) {
	for i := range d.Attempts {
		all = append(all, attemptEvent(d, &d.Attempts[i], now))
	}
	for _, r := range d.Receipts {
		e := event{At: newTimestamp(r.At, now), What: "Receipt: " + string(r.State), Detail: details(r.ProviderStatus, r.ProviderID, "")}
		if r.Complaint {
			e.What = "Receipt: the person called it unwanted"
		}
		all = append(all, e)
	}
	for _, act := range d.Acts {
		all = append(all, event{At: newTimestamp(act.At, now), What: act.By + " " + actWords[act.Act], Detail: maskAddresses(act.Why)})
	}
	sortByTime(all)
	return all
}

// actWords say what a person did, behind the name of the key.
var actWords = map[notifier.ActKind]string{
	notifier.ActCancel: "cancelled it", notifier.ActSent: "found that it arrived", notifier.ActNotSent: "found that it did not arrive",
	notifier.ActRedrive: "had it sent again",
}

func attemptEvent(d *notifier.DeliveryState, a *notifier.AttemptView, now time.Time) event {
	e := event{What: sentenceStart(fmt.Sprintf(attemptWords[a.Outcome], providers[d.Channel])), Detail: details(a.ProviderStatus, a.ProviderID, a.Worker)}
	began, ended := cmp.Or(a.StartedAt, a.FinishedAt), cmp.Or(a.FinishedAt, a.StartedAt)
	if began != nil {
		e.At = newTimestamp(*began, now)
		if took := ended.Sub(*began); a.FinishedAt != nil && took >= time.Second {
			e.What += ", after " + roundDuration(took)
		}
	}
	if a.Late {
		e.What += " (learned later)"
	}
	if a.Reason != notifier.ReasonNone {
		e.Advice = attemptAdvice(a)
	}
	return e
}

// attemptAdvice is the sentence on the reason of an attempt. What is to be done about
// one that deliveries have too is said of the delivery.
func attemptAdvice(a *notifier.AttemptView) string {
	if !slices.Contains(notifier.AttemptReasons[:], a.Reason) {
		return fmt.Sprintf("%s: %s.", a.Reason, sayings[a.Reason].why)
	}
	effects := 0
	if a.Outcome == notifier.OutcomeSent.String() || a.Outcome == notifier.OutcomeUnknown.String() {
		effects = 1
	}
	return advice(a.Reason, effects)
}

// details are what a provider said, its id for the message, and the process that asked.
func details(status, id, worker string) string {
	var parts []string
	for _, p := range []struct{ name, value string }{{"answer", maskAddresses(status)}, {"id", id}, {"worker", worker}} {
		if p.value != "" {
			parts = append(parts, p.name+" "+p.value)
		}
	}
	return strings.Join(parts, " · ")
}

// sortByTime puts what happened in its order. What has no time has only begun.
func sortByTime(all []event) {
	slices.SortStableFunc(all, func(a, b event) int {
		if a.At.IsZero() || b.At.IsZero() {
			return 0
		}
		return a.At.at.Compare(b.At.at)
	})
}
