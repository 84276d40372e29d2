package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/risk"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/text/phrase"
)

type event struct {
	At                          time.Time
	Tone, Title, Detail, Advice string
	// Reason is the code that an attempt's Advice explains.
	Reason notifier.Reason
	// Response is the masked status of an attempt or receipt.
	Response string
	// Related is the other delivery of a redrive or resend, and Relation the words that precede its ID, if there is one.
	Relation string
	Related  notifier.DeliveryID
	// Worker made the attempt.
	Worker string
	// RepeatsResponse and RepeatsAdvice are true if the page has that text elsewhere.
	RepeatsResponse, RepeatsAdvice bool
}

// HasFolded reports whether the event has details that are hidden until the user expands them.
func (e event) HasFolded() bool { return e.Worker != "" || e.RepeatsResponse || e.RepeatsAdvice }

// foldRepetitions marks the texts that repeat an earlier event, the reason of d, or its last response.
func foldRepetitions(events []event, d *notifier.DeliveryState, lastResponse string) []event {
	seen := map[string]bool{lastResponse: true}
	for i := range events {
		e := &events[i]
		e.RepeatsResponse = e.Response != "" && seen[e.Response]
		explainsLastResponse := e.Reason == notifier.ReasonNone && e.RepeatsResponse
		explainsOutcome := e.Reason != notifier.ReasonNone && e.Reason == d.Reason
		e.RepeatsAdvice = e.Advice != "" && (seen[e.Advice] || explainsOutcome || explainsLastResponse)
		seen[e.Response] = true
		seen[e.Advice] = true
	}
	return events
}

var actionTitles = map[notifier.ActKind]string{
	notifier.ActCancel: "Cancelled", notifier.ActSent: "Resolved as sent", notifier.ActNotSent: "Resolved as not sent", notifier.ActRedrive: "Redriven",
}

// internalReasons are the attempt failures that notifier itself causes, rather than the provider.
var internalReasons = []notifier.Reason{notifier.ReasonWorkerLost, notifier.ReasonLeaseLapsed, notifier.ReasonGate, notifier.ReasonDrain,
	notifier.ReasonLiveCheck, notifier.ReasonRetryCounter, notifier.ReasonClaimHeld, notifier.ReasonLedgerRewound, notifier.ReasonRedisDown, notifier.ReasonPaused}

// failedInternally reports whether notifier itself ended an attempt. A provider can forbid an address too, and the
// attempt then has its status code.
func failedInternally(a *notifier.AttemptView) bool {
	if a.Reason == notifier.ReasonForbiddenAddress {
		return phrase.StatusCode(a.ProviderStatus) == ""
	}
	return slices.Contains(internalReasons, a.Reason)
}

// buildTimeline returns a delivery's history, oldest first.
func buildTimeline(n *notifier.Notification, d *notifier.DeliveryState, rewound rewind) []event {
	all := []event{creationEvent(n, d)}
	endExplained := d.EndedAt.IsZero() || d.State == notifier.StateSent || len(d.Receipts) > 0 || reach.Has(d, notifier.ActCancel)
	for i, number := range reach.AttemptNumbers(d.Attempts) {
		a := d.Attempts[i]
		e := attemptEvent(d, &a)
		if rewound.recovered(&a) {
			e.Advice = "The ledger lost this attempt in a restore. Redis had a record of it, so the message was not sent again."
		}
		if rewound.recovered(&a) || isLostAttempt(a) {
			a.FinishedAt = nil // this is when the attempt was recorded again, so it gives no duration
		}
		e.Detail = attemptDetail(&a, number)
		e.At = cmp.Or(e.At, all[len(all)-1].At)
		all = append(all, e)
		endExplained = endExplained || a.Reason == d.Reason
	}
	if !endExplained {
		all = append(all, event{At: d.EndedAt, Tone: stateClass(d.State), Title: fmt.Sprintf("Ended as %s (%s)", d.State, endCause(d))})
	}
	if miss := d.LookupMiss; miss != nil && miss.FinishedAt != nil {
		all = append(all, lookupMissEvent(providerOf(d, miss), miss))
	}
	for _, r := range d.Receipts {
		e := event{At: r.At, Tone: stateClass(r.State), Title: "Receipt: " + string(r.State), Response: maskAddresses(r.ProviderStatus)}
		if d.Channel == notifier.ChannelSMS {
			e.Advice = phrase.CarrierError(r.ProviderStatus)
		}
		if r.Complaint {
			e.Tone, e.Title = "bad", "Receipt: spam complaint"
		}
		all = append(all, e)
	}
	for _, a := range d.Acts {
		e := event{At: a.At, Tone: "wait", Title: actionTitles[a.Act] + " by " + a.By, Detail: maskAddresses(a.Why)}
		if id := findRedrive(n, d); id != nil && a.Act == notifier.ActRedrive {
			e.Relation, e.Related = "as", *id
		}
		all = append(all, e)
	}
	for _, r := range d.Resends {
		e := event{At: r.At, Tone: "wait", Title: "Resent by " + r.By, Detail: maskAddresses(r.Why), Relation: "as", Related: r.ResentAs}
		if r.ResendOf == (notifier.DeliveryID{}) {
			all = append(all, e)
			continue
		}
		e.Title = "Queued by " + r.By
		e.Relation = "as a resend of"
		e.Related = r.ResendOf
		all[0] = e
	}
	// Sort by whole seconds. Many receipts have no finer timestamp, and would otherwise precede their attempt.
	slices.SortStableFunc(all[1:], func(a, b event) int { return cmp.Compare(a.At.Unix(), b.At.Unix()) })
	if reach.LacksReceipt(d) {
		all = append(all, event{Tone: stateClass(stateUnconfirmed), Title: "No receipt has reported it as delivered"})
	}
	return all
}

// endCause returns the cause of the suppression that ended d, or else its reason.
func endCause(d *notifier.DeliveryState) string {
	if (d.Reason == notifier.ReasonSuppression || d.Reason == notifier.ReasonCapped) && d.Cause != "" {
		return string(d.Cause)
	}
	return string(d.Reason)
}

// providerOf names the provider of an attempt, with its account if that is a backup.
func providerOf(d *notifier.DeliveryState, a *notifier.AttemptView) string {
	if a.Account != "" && a.Account != d.Account {
		return channeltable.Rows[d.Channel].Provider + " of the backup account " + a.Account
	}
	return channeltable.Rows[d.Channel].Provider
}

func creationEvent(n *notifier.Notification, d *notifier.DeliveryState) event {
	e := event{At: n.AcceptedAt, Tone: "quiet", Title: "Queued"}
	if reach.IsRedrive(d) {
		created := reach.Action(&n.Deliveries[d.RedriveOf.Ordinal], notifier.ActRedrive)
		e.At, e.Title, e.Relation, e.Related = cmp.Or(created.At, e.At), "Queued as a redrive", "of", d.RedriveOf
		if created.By == reach.ByRoute {
			e.Title, e.Relation = "Queued as a fallback", "after a failure receipt, in place of"
			if original := &n.Deliveries[d.RedriveOf.Ordinal]; reach.IsTransientFailure(original.State, original.Reason) {
				e.Title = "Queued as a retry"
			}
		}
	} else if d.Hop > 1 {
		e.Title = "Queued as a fallback"
	}
	return e
}

func attemptEvent(d *notifier.DeliveryState, a *notifier.AttemptView) event {
	e := event{Reason: a.Reason, Response: maskAddresses(a.ProviderStatus), Worker: a.Worker}
	provider := providerOf(d, a)
	effects := "this attempt sent nothing"
	outcome := a.Outcome
	if outcome == notifier.OutcomeNotSent.String() && a.Reason == notifier.ReasonRefused {
		outcome = notifier.OutcomeRejected.String() // the provider rejected the message before its transmission
	}
	switch outcome {
	case "":
		e.Tone, e.Title = "wait", "Attempt in flight"
	case notifier.OutcomeSent.String():
		e.Tone, e.Title = "good", "Accepted by "+provider
		effects = describeEffects(1)
		if a.Reason == notifier.ReasonLedgerRewound {
			effects = "this attempt may be a duplicate"
		}
	case notifier.OutcomeUnknown.String():
		e.Tone, e.Title = "doubt", "No conclusive response from "+provider
		effects = describeEffects(1)
	case notifier.OutcomeNotSent.String():
		e.Tone, e.Title = "quiet", "Attempt ended without sending"
	default:
		e.Tone, e.Title = "bad", "Rejected by "+provider
	}
	if start := cmp.Or(a.StartedAt, a.FinishedAt); start != nil {
		e.At = *start
	}
	if a.Late && a.FinishedAt != nil {
		e.At = *a.FinishedAt
	}
	switch {
	case risk.StoppedByLiveCheck(*a), risk.StoppedByRetryCounter(*a):
		e.Title = "Attempt postponed"
	case isLostAttempt(*a):
		e.Title = "Attempt missing from the restored ledger"
	case a.Outcome != notifier.OutcomeSent.String() && failedInternally(a):
		e.Title = "Attempt interrupted in notifier"
	case a.Late && a.StartedAt == nil && a.Outcome == notifier.OutcomeSent.String():
		e.Title = "Lookup: found in the records of " + provider
	case a.Late:
		e.Title += " (late response)"
	}
	summarized := d.State == notifier.StateRejected && a.Reason == d.Reason
	if a.Reason == notifier.ReasonClaimHeld || slices.Contains(notifier.AllAttemptReasons(), a.Reason) {
		explained := explainAttempt(d, a)
		e.Advice = formatSentence(explained.meaning) + " " + explained.advise(effects)
	} else if a.Reason != notifier.ReasonNone && !summarized {
		e.Advice = formatSentence(explainAttempt(d, a).meaning) // the next step is shown with the delivery
	}
	return e
}

func lookupMissEvent(provider string, miss *notifier.AttemptView) event {
	e := event{At: *miss.FinishedAt, Tone: "quiet", Title: "Lookup skipped", Detail: maskAddresses(miss.ProviderStatus)}
	if miss.ProviderStatus != channels.ErrNoLookup.Error() {
		e.Tone, e.Title = "doubt", "Lookup: not found in the records of "+provider
		e.Advice = "The records may be incomplete, so this does not prove that nothing was sent."
	}
	return e
}

func attemptDetail(a *notifier.AttemptView, number int) string {
	var parts []string
	if number > 0 {
		parts = append(parts, fmt.Sprint("Attempt ", number))
	}
	if a.StartedAt != nil && a.FinishedAt != nil {
		parts = append(parts, formatDuration(max(time.Millisecond, a.FinishedAt.Sub(*a.StartedAt))))
	}
	return strings.Join(parts, " · ")
}
