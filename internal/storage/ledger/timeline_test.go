package ledger

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

var noon = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

func minutesAfterNoon(minutes int) *time.Time {
	t := noon.Add(time.Duration(minutes) * time.Minute)
	return &t
}

// newAttempt returns a one-minute attempt by the worker w1.
func newAttempt(fence int64, outcome notifier.Outcome) notifier.AttemptView {
	return notifier.AttemptView{Fence: fence, Worker: "w1", Outcome: outcome.String(), ProviderID: "m1", StartedAt: minutesAfterNoon(int(fence)), FinishedAt: minutesAfterNoon(int(fence) + 1)}
}

func newEvidence(kind EvidenceKind, a notifier.AttemptView) EvidenceEntry {
	return EvidenceEntry{Kind: kind, Attempt: a}
}

func operatorEvidence(kind EvidenceKind, o notifier.Outcome) EvidenceEntry {
	return EvidenceEntry{Kind: kind, Attempt: notifier.AttemptView{Outcome: o.String(), FinishedAt: minutesAfterNoon(30)}, By: "ann", Why: "looked"}
}

func receiptEvidence(s notifier.State, reason notifier.Reason) EvidenceEntry {
	kind := ReceiptKind(&notifier.Receipt{State: s})
	return newEvidence(kind, notifier.AttemptView{Worker: "m1", ProviderID: "m1", Outcome: notifier.OutcomeUnknown.String(), Reason: reason, FinishedAt: minutesAfterNoon(20)})
}

func TestRecords_Show(t *testing.T) {
	t.Parallel()
	const sent, unsent, unknown = notifier.OutcomeSent, notifier.OutcomeNotSent, notifier.OutcomeUnknown
	ended := func(s notifier.State, r notifier.Reason, o notifier.Outcome) *End {
		return &End{State: s, Reason: r, Called: true, Attempt: newAttempt(2, o)}
	}
	lost := &End{State: notifier.StateUnknown, Reason: notifier.ReasonWorkerLost}
	swept := []Tried{{newAttempt(1, unknown), true}}
	for name, c := range map[string]struct {
		record  Record
		order   notifier.Order // empty: send_first
		state   notifier.State
		reason  notifier.Reason
		effects int
		// attempts lists each attempt's fence and outcome, with a star if it was reported late.
		attempts string
	}{
		"waits": {record: Record{Wait: &Wait{notifier.ReasonBackoff, minutesAfterNoon(9)}, Tried: []Tried{{newAttempt(1, unsent), false}}},
			state: notifier.StatePending, reason: notifier.ReasonBackoff, attempts: "1not_sent"},
		"leased, claim first": {record: Record{Lease: &Lease{Attempt: notifier.AttemptView{Fence: 1}}}, order: notifier.OrderClaimFirst,
			state: notifier.StateSending, attempts: "1"},
		"permitted": {record: Record{Lease: &Lease{Permitted: true, Attempt: notifier.AttemptView{Fence: 1}}}, order: notifier.OrderClaimFirst,
			state: notifier.StateSending, effects: 1, attempts: "1"},
		"leased, send first, for the second time": {record: Record{Lease: &Lease{Attempt: notifier.AttemptView{Fence: 2}}, Tried: swept},
			state: notifier.StateSending, effects: 2, attempts: "1unknown 2"},
		"sent at the second attempt": {record: Record{End: ended(notifier.StateSent, "", sent), Tried: swept},
			state: notifier.StateSent, effects: 2, attempts: "1unknown 2sent"},
		"refused": {record: Record{End: ended(notifier.StateRejected, notifier.ReasonRefused, notifier.OutcomeRejected)},
			state: notifier.StateRejected, reason: notifier.ReasonRefused, attempts: "2rejected"},
		"ended without a call": {record: Record{End: &End{State: notifier.StateExpired, Reason: notifier.ReasonTooLate}},
			state: notifier.StateExpired, reason: notifier.ReasonTooLate},
		"unknown": {record: Record{End: lost, Tried: swept},
			state: notifier.StateUnknown, reason: notifier.ReasonWorkerLost, effects: 1, attempts: "1unknown"},
		"unknown, late response says sent": {record: Record{End: lost, Tried: swept, Evidence: []EvidenceEntry{newEvidence(EvidenceLate, newAttempt(1, sent))}},
			state: notifier.StateSent, effects: 1, attempts: "1unknown 1sent*"},
		"unknown, found by lookup": {record: Record{End: lost, Tried: swept, Evidence: []EvidenceEntry{newEvidence(EvidenceLookup, newAttempt(1, sent))}},
			state: notifier.StateSent, effects: 1, attempts: "1unknown 1sent*"},
		"unknown, found by lookup, then a late unknown response": {
			record: Record{End: lost, Tried: swept, Evidence: []EvidenceEntry{newEvidence(EvidenceLookup, newAttempt(1, sent)), newEvidence(EvidenceLate, newAttempt(1, unknown))}},
			state:  notifier.StateSent, effects: 1, attempts: "1unknown 1sent* 1unknown*"},
		"unknown, worker reports nothing sent": {record: Record{End: lost, Tried: swept, Evidence: []EvidenceEntry{newEvidence(EvidenceLateUnsent, newAttempt(1, unsent))}},
			state: notifier.StateUnknown, reason: notifier.ReasonWorkerLost, attempts: "1unknown 1not_sent*"},
		"unknown, and refused late": {record: Record{End: lost, Tried: swept, Evidence: []EvidenceEntry{newEvidence(EvidenceLate, newAttempt(1, notifier.OutcomeRejected))}},
			state: notifier.StateUnknown, reason: notifier.ReasonWorkerLost, effects: 1, attempts: "1unknown 1rejected*"},
		"dead, late response says sent": {
			record: Record{End: &End{State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed}, Tried: swept, Evidence: []EvidenceEntry{newEvidence(EvidenceLate, newAttempt(1, sent))}},
			state:  notifier.StateDead, reason: notifier.ReasonAttemptsUsed, effects: 1, attempts: "1unknown 1sent*"},
		"unknown, resolved as sent": {record: Record{End: lost, Tried: swept, Evidence: []EvidenceEntry{operatorEvidence(EvidencePerson, sent)}},
			state: notifier.StateSent, effects: 1, attempts: "1unknown"},
		"unknown, resolved as not sent": {record: Record{End: lost, Tried: swept, Evidence: []EvidenceEntry{operatorEvidence(EvidencePerson, unsent)}},
			state: notifier.StateUnknown, reason: notifier.ReasonWorkerLost, effects: 1, attempts: "1unknown"},
		"unknown, redriven": {record: Record{End: lost, Tried: swept, Evidence: []EvidenceEntry{operatorEvidence(EvidenceRedrive, unknown)}},
			state: notifier.StateUnknown, reason: notifier.ReasonWorkerLost, effects: 1, attempts: "1unknown"},
		"cancelled by an operator": {
			record: Record{End: &End{State: notifier.StateCancelled, Reason: notifier.ReasonOperator}, Evidence: []EvidenceEntry{operatorEvidence(EvidenceCancel, unknown)}},
			state:  notifier.StateCancelled, reason: notifier.ReasonOperator},
		"sent, and delivered by receipt": {record: Record{End: ended(notifier.StateSent, "", sent), Evidence: []EvidenceEntry{receiptEvidence(notifier.StateDelivered, "")}},
			state: notifier.StateDelivered, effects: 1, attempts: "2sent"},
		"unknown, and rejected by receipt": {
			record: Record{End: lost, Tried: swept, Evidence: []EvidenceEntry{receiptEvidence(notifier.StateRejected, notifier.ReasonInvalidAddress)}},
			state:  notifier.StateRejected, reason: notifier.ReasonInvalidAddress, effects: 1, attempts: "1unknown"},
		"a receipt came before the outcome": {record: Record{Lease: &Lease{Attempt: notifier.AttemptView{Fence: 1}}, Evidence: []EvidenceEntry{receiptEvidence(notifier.StateDelivered, "")}},
			state: notifier.StateSending, effects: 1, attempts: "1"},
	} {
		n := notifier.Notification{Order: c.order}
		if n.Order == "" {
			n.Order = notifier.OrderSendFirst
		}
		if err := (Records{c.record}).Show(&n); err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		d := n.Deliveries[0]
		var attempts []string
		for _, a := range d.Attempts {
			attempts = append(attempts, string(rune('0'+a.Fence))+a.Outcome+strings.Repeat("*", boolToInt(a.Late)))
		}
		if got := strings.Join(attempts, " "); d.State != c.state || d.Reason != c.reason || d.PossibleEffects != c.effects || got != c.attempts {
			t.Errorf("%s: got %q, %q, %d effects, attempts %q; want %q, %q, %d, %q", name,
				d.State, d.Reason, d.PossibleEffects, got, c.state, c.reason, c.effects, c.attempts)
		}
	}
}

// Show copies every recorded field to the API representation.
func TestRecords_ShowCopiesEveryField(t *testing.T) {
	t.Parallel()
	id := notifier.DeliveryID{Ordinal: 1}
	delivered := receiptEvidence(notifier.StateDelivered, "")
	delivered.Attempt.ProviderStatus, delivered.Attempt.StartedAt = "ok", minutesAfterNoon(19)
	complaint := receiptEvidence(notifier.StateDelivered, "")
	complaint.Kind = EvidenceComplaint
	n := notifier.Notification{Order: notifier.OrderSendFirst}
	err := Records{
		{Wait: &Wait{notifier.ReasonScheduled, minutesAfterNoon(5)}},
		{
			Delivery: notifier.Delivery{ID: id, Lane: notifier.Lane{Channel: notifier.ChannelSMS, Account: "main"}, Address: notifier.Address{Value: "+15555550100"},
				CollapseID: "order-42", Content: json.RawMessage(`{"segments":3}`), RedriveOf: notifier.DeliveryID{Ordinal: 7}},
			Evidence: []EvidenceEntry{delivered, complaint, operatorEvidence(EvidenceRedrive, notifier.OutcomeUnknown)},
			End:      &End{State: notifier.StateSent, Called: true, Attempt: newAttempt(1, notifier.OutcomeSent)},
		},
	}.Show(&n)
	sent := newAttempt(1, notifier.OutcomeSent)
	sent.Account = "main"
	want := notifier.Notification{
		Order: notifier.OrderSendFirst, State: notifier.StatePending, Counts: map[notifier.State]int{notifier.StatePending: 1, notifier.StateDelivered: 1},
		Deliveries: []notifier.DeliveryState{
			{State: notifier.StatePending, Reason: notifier.ReasonScheduled, NextAttemptAt: minutesAfterNoon(5), Attempts: []notifier.AttemptView{}, Address: notifier.Redact("")},
			{
				ID: id, Channel: notifier.ChannelSMS, Account: "main", Address: notifier.Redact("+15555550100"), State: notifier.StateDelivered,
				RedriveOf: notifier.DeliveryID{Ordinal: 7}, PossibleEffects: 1, CollapseID: "order-42", Segments: 3,
				Attempts: []notifier.AttemptView{sent},
				Receipts: []notifier.ReceiptView{
					{At: *minutesAfterNoon(19), State: notifier.StateDelivered, ProviderStatus: "ok", ProviderID: "m1"},
					{At: *minutesAfterNoon(20), State: notifier.StateDelivered, Complaint: true, ProviderID: "m1"},
				},
				Acts:    []notifier.ActView{{At: *minutesAfterNoon(30), Act: notifier.ActRedrive, By: "ann", Why: "looked"}},
				EndedAt: *newAttempt(1, notifier.OutcomeSent).FinishedAt,
			},
		},
	}
	if diff := cmp.Diff(want, n); diff != "" || err != nil {
		t.Errorf("%v, notifications differ (-want +got):\n%s", err, diff)
	}
}

func TestRecords_At(t *testing.T) {
	t.Parallel()
	r := make(Records, 2)
	for ordinal, want := range map[int]bool{-1: false, 0: true, 1: true, 2: false} {
		if _, err := r.At(ordinal); (err == nil) != want {
			t.Errorf("%d: got %v, want a record: %v", ordinal, err, want)
		}
	}
}
