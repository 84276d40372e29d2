package ledger

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// Records holds the stored deliveries of one notification, indexed by
// DeliveryID.Ordinal. A ledger fills it from one database snapshot, reading its tables
// in any order. It then calls Show to build the API representation.
type Records []Record

// Record is the stored data of one delivery. Worker and Fence identify each attempt.
type Record struct {
	// Delivery must have ID, Lane, Address, CollapseID, RedriveOf and the result of TimelineTerms set. An SMS
	// without Terms.Segments must also have Content.
	Delivery notifier.Delivery
	// Evidence lists the delivery's evidence in order of arrival.
	Evidence []EvidenceEntry
	// Tried lists finished attempts that did not end the delivery.
	Tried []Tried
	// Exactly one of End, Wait and Lease is set.
	End   *End
	Wait  *Wait
	Lease *Lease
}

// TimelineTerms decodes the part of stored terms that a Record needs. It ignores the rest, which another release may
// have written. If the terms are missing or damaged, the content counts as secret.
func TimelineTerms(stored []byte) notifier.Terms {
	var t struct {
		Hop             int    `json:"hop"`
		Segments        int    `json:"segments"`
		Copy            bool   `json:"copy"`
		Secret          bool   `json:"secret"`
		Attachments     bool   `json:"attachments"`
		AwaitReceipt    bool   `json:"await_receipt"`
		Cancellation    bool   `json:"cancellation"`
		TemplateVersion string `json:"template_version"`
	}
	if json.Unmarshal(stored, &t) != nil {
		return notifier.Terms{Secret: true}
	}
	return notifier.Terms{Hop: t.Hop, Segments: t.Segments, Copy: t.Copy, Secret: t.Secret, Attachments: t.Attachments,
		AwaitReceipt: t.AwaitReceipt, Cancellation: t.Cancellation, TemplateVersion: t.TemplateVersion}
}

// EvidenceEntry is one stored piece of evidence about a delivery: a receipt, operator action,
// late response or provider lookup.
type EvidenceEntry struct {
	Kind EvidenceKind
	// Attempt is the attempt that the evidence is about. Its FinishedAt field holds the time
	// at which the evidence arrived.
	Attempt notifier.AttemptView
	// Cause is as in Evidence.
	Cause notifier.SuppressionCause
	// By and Why are set for operator actions.
	By, Why string
}

// Tried is an attempt that did not end its delivery. Maybe is true if it may have
// arrived.
type Tried struct {
	Attempt notifier.AttemptView
	Maybe   bool
}

// End is a delivery's outcome. If Called is true, Attempt describes the final provider
// call.
type End struct {
	State   notifier.State
	Reason  notifier.Reason
	Cause   notifier.SuppressionCause
	Called  bool
	Attempt notifier.AttemptView
}

// Wait describes why a delivery is pending and when it is due. If the delivery was only
// waiting for that time, as in a retry backoff, Reason is ReasonDue once the time has
// passed.
type Wait struct {
	Reason notifier.Reason
	Due    *time.Time
}

// Lease describes an in-flight attempt, which starts when the delivery is leased.
type Lease struct {
	Permitted bool
	Attempt   notifier.AttemptView
}

// At returns the record of a delivery.
func (r Records) At(ordinal int) (*Record, error) {
	if ordinal < 0 || ordinal >= len(r) {
		return nil, fmt.Errorf("no delivery at index %d: the notification has %d deliveries", ordinal, len(r))
	}
	return &r[ordinal], nil
}

// SetLabel replaces n.Key with a stored label.
func SetLabel(n *notifier.Notification, label string) {
	n.HiddenKey = n.Key
	n.Key = label
}

// Show sets n's Deliveries, Counts, State, Cancel and ResendOf. n.Order and n.Key must be set.
func (r Records) Show(n *notifier.Notification) error {
	n.Deliveries, n.Counts = make([]notifier.DeliveryState, len(r)), make(map[notifier.State]int)
	for i := range r {
		t := timeline{of: &r[i], shown: &n.Deliveries[i], last: make(map[attemptKey]EvidenceKind)}
		if err := t.build(n.Order); err != nil {
			return err
		}
		n.Counts[n.Deliveries[i].State]++
		n.Cancel = r[i].Delivery.Terms.Cancellation
	}
	n.State, n.ResendOf = reach.State(n.Deliveries), reach.ResendOf(reach.WholeKey(n))
	return nil
}

// timeline converts a Record to its API representation.
type timeline struct {
	of    *Record
	shown *notifier.DeliveryState
	// summaries holds the fields of each element of of.Evidence that determine the state.
	summaries []EvidenceSummary
	// applicable holds the words from which the outcome follows. See ApplicableEvidence.
	applicable []EvidenceSummary
	// last maps each attempt to the kind of its most recent evidence. Only late responses
	// and provider lookups are tracked.
	last map[attemptKey]EvidenceKind
	// stopped is true if the outcome or a receipt reports a STOP.
	stopped bool
}

type attemptKey struct {
	fence int64
	owner string
}

func newAttemptKey(a *notifier.AttemptView) attemptKey { return attemptKey{a.Fence, a.Worker} }

// build fills in the delivery's API representation. It processes evidence first, because
// evidence can change how attempts and the outcome are shown. Attempts are sorted by
// fence, and a result that arrived late is listed after the attempt that it belongs to.
func (t *timeline) build(order notifier.Order) error {
	d := &t.of.Delivery
	*t.shown = notifier.DeliveryState{
		ID: d.ID, Channel: d.Lane.Channel, Account: d.Lane.Account, Address: d.Address.String(), CollapseID: d.CollapseID,
		Hop: d.Terms.Hop, Copy: d.Terms.Copy, RedriveOf: d.RedriveOf, Segments: d.Terms.Segments, Attempts: []notifier.AttemptView{},
		AwaitReceipt: d.Terms.AwaitReceipt,
	}
	if t.shown.Segments == 0 {
		t.shown.Segments = notifier.Segments(d.Lane.Channel, d.Content)
	}
	t.summaries = make([]EvidenceSummary, len(t.of.Evidence))
	for i := range t.of.Evidence {
		if err := t.summaries[i].setFrom(&t.of.Evidence[i]); err != nil {
			return err
		}
	}
	t.applicable = t.summaries
	if end := t.of.End; end != nil {
		t.applicable = ApplicableEvidence(t.shown.Channel, end.State, end.Attempt.ProviderID, end.caller(), t.summaries)
	}
	for i := range t.of.Evidence {
		t.addEvidence(&t.of.Evidence[i], &t.summaries[i])
	}
	for i := range t.of.Tried {
		t.addEarlierAttempt(&t.of.Tried[i])
	}
	if t.of.End != nil {
		if err := t.setOutcome(t.of.End); err != nil {
			return err
		}
	}
	if t.stopped && t.shown.Reason == notifier.ReasonInvalidAddress {
		t.shown.Cause = notifier.CauseStop
	}
	if w := t.of.Wait; w != nil {
		t.shown.State, t.shown.Reason, t.shown.NextAttemptAt = notifier.StatePending, w.Reason, w.Due
		if w.Reason == notifier.ReasonNextChannel || w.Reason == notifier.ReasonStale {
			t.shown.NextAttemptAt = nil // the time depends on the route's earlier channels, or there is no attempt
		}
	}
	if l := t.of.Lease; l != nil {
		// An in-flight attempt counts in PossibleEffects if its provider call may have started.
		t.shown.State = notifier.StateSending
		t.addAttempt(&l.Attempt, MayBeArriving(order, l.Permitted))
	}
	slices.SortStableFunc(t.shown.Attempts, func(a, b notifier.AttemptView) int {
		return cmp.Or(cmp.Compare(a.Fence, b.Fence), cmp.Compare(boolToInt(a.Late), boolToInt(b.Late)))
	})
	return nil
}

// addAttempt appends a to the delivery's timeline. If the message may have arrived (maybe),
// it also increments the delivery's PossibleEffects.
func (t *timeline) addAttempt(a *notifier.AttemptView, maybe bool) {
	t.shown.Attempts = append(t.shown.Attempts, t.withAccount(*a))
	t.shown.PossibleEffects += boolToInt(maybe)
}

// withAccount splits the lease owner that is stored in a.Worker into a process and an account.
func (t *timeline) withAccount(a notifier.AttemptView) notifier.AttemptView {
	process, backup := Owner(a.Worker).Split()
	a.Worker, a.Account = string(process), cmp.Or(backup, t.shown.Account)
	return a
}

// addEvidence adds a receipt, operator action, late response or provider lookup result to
// the delivery's timeline.
func (t *timeline) addEvidence(l *EvidenceEntry, w *EvidenceSummary) {
	a, came := l.Attempt, timeOrZero(l.Attempt.FinishedAt)
	if state, ok := l.Kind.Receipt(); ok {
		t.stopped = t.stopped || l.Cause == notifier.CauseStop
		if !w.followsFailedPart(t.shown.Channel, t.summaries) { // clients treat the latest receipt as the result
			t.shown.Receipts = append(t.shown.Receipts, notifier.ReceiptView{At: w.At, State: state, Reason: a.Reason,
				Complaint: l.Kind == EvidenceComplaint, PartDelivered: l.Kind == EvidencePart, ProviderStatus: a.ProviderStatus, ProviderID: a.ProviderID,
				Overridden: len(t.applicable) < len(t.summaries) && !slices.Contains(t.applicable, *w)})
		}
		return
	}
	if l.Kind == EvidenceLookupNone {
		t.shown.LookupMiss = new(t.withAccount(a))
		return
	}
	if link, ok := ResendLink(l.Kind, w.Owner); ok {
		link.At = came
		link.By = l.By
		link.Why = l.Why
		t.shown.Resends = append(t.shown.Resends, link)
		return
	}
	if act, byPerson := l.Kind.Act(w.Outcome); byPerson {
		t.shown.Acts = append(t.shown.Acts, notifier.ActView{Act: act, At: came, By: l.By, Why: l.Why})
		return
	}
	t.last[newAttemptKey(&a)] = l.Kind
	a.Late = true
	t.addAttempt(&a, false)
}

// addEarlierAttempt adds a finished attempt to the timeline. The attempt is excluded from
// PossibleEffects if its worker later reported that nothing was sent.
func (t *timeline) addEarlierAttempt(a *Tried) {
	t.addAttempt(&a.Attempt, a.Maybe && t.last[newAttemptKey(&a.Attempt)] != EvidenceLateUnsent)
}

// setOutcome sets the delivery's final state, taking later evidence such as receipts into
// account. It also adds the last provider request, if any, to the timeline.
func (t *timeline) setOutcome(end *End) error {
	t.shown.State, t.shown.Reason = Shown(end.State, end.Reason, end.Attempt.ProviderID, t.applicable)
	t.shown.EndedAt = timeOrZero(end.Attempt.FinishedAt)
	if !end.Called {
		t.shown.Cause = end.Cause
		return nil
	}
	var how notifier.Outcome
	if err := how.UnmarshalText([]byte(end.Attempt.Outcome)); err != nil {
		return err
	}
	t.stopped = t.stopped || end.Cause == notifier.CauseStop
	t.addAttempt(&end.Attempt, MayHaveArrived(how))
	return nil
}

// caller returns the lease owner of the provider call that ended the delivery, or "" if none did.
func (e *End) caller() Owner {
	if !e.Called {
		return ""
	}
	return Owner(e.Attempt.Worker)
}

// ActsIn returns the operator actions in a delivery's evidence, without Why.
func ActsIn(evidence []EvidenceSummary) (acts []notifier.ActView) {
	for i := range evidence {
		if act, ok := evidence[i].Kind.Act(evidence[i].Outcome); ok {
			acts = append(acts, notifier.ActView{Act: act, At: evidence[i].At, By: evidence[i].By})
		}
	}
	return acts
}

// EvidenceSummary holds the fields of one piece of evidence, such as a receipt, that are needed to
// compute a delivery's displayed state.
type EvidenceSummary struct {
	Kind    EvidenceKind
	Outcome notifier.Outcome
	Reason  notifier.Reason
	// Message is the provider's message ID. At is when the reported event happened or, if
	// that is unknown, when the report arrived.
	Message string
	At      time.Time
	// ExpiresAt is when the route of a redrive expires, if the evidence records one.
	ExpiresAt time.Time
	// By identifies the operator who performed an action.
	By string
	// Owner is the owner under which the evidence is stored. For a receipt, it starts with Message, and may
	// name the reporting account as [Owner.Via] does.
	Owner Owner
}

func (w *EvidenceSummary) setFrom(l *EvidenceEntry) error {
	a := &l.Attempt
	*w = EvidenceSummary{Kind: l.Kind, Reason: a.Reason, Message: a.ProviderID, At: cmp.Or(timeOrZero(a.StartedAt), timeOrZero(a.FinishedAt)), Owner: Owner(a.Worker)}
	if w.isReceipt() || l.Kind == EvidenceLookupNone {
		return nil
	}
	return w.Outcome.UnmarshalText([]byte(a.Outcome))
}

// Shown applies evidence, in order of arrival, to a stored outcome and returns the
// state and reason to display. message is the provider's message ID in the outcome.
func Shown(state notifier.State, reason notifier.Reason, message string, evidence []EvidenceSummary) (notifier.State, notifier.Reason) {
	var receipts []notifier.ReceiptView
	sent := false
	for i := range evidence {
		one := &evidence[i]
		if to, ok := one.Kind.Receipt(); ok {
			receipts = append(receipts, notifier.ReceiptView{At: one.At, State: to, Reason: one.Reason, ProviderID: one.Message})
			continue
		}
		e := Evidence{Kind: one.Kind, Attempt: Attempt{Outcome: one.Outcome}}
		sent = sent || e.ProvesSent()
	}
	if state == notifier.StateUnknown && sent {
		state, reason = notifier.StateSent, notifier.ReasonNone
	}
	return notifier.ApplyReceipts(state, reason, message, receipts)
}

func timeOrZero(t *time.Time) time.Time {
	if t == nil {
		return time.Time{}
	}
	return *t
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// ResendLink decodes the kind and owner of stored evidence. ok is false unless it records a resend.
func ResendLink(kind EvidenceKind, owner Owner) (link notifier.ResendView, ok bool) {
	if kind != EvidenceResend && kind != EvidenceResendOf {
		return link, false
	}
	other, err := notifier.ParseDeliveryID(string(owner))
	if kind == EvidenceResend {
		link.ResentAs = other
	} else {
		link.ResendOf = other
	}
	return link, err == nil
}
