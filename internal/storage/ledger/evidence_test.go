package ledger

import (
	"testing"

	"github.com/notifier/notifier"
)

func TestEvidenceKind_Act(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		kind    EvidenceKind
		outcome notifier.Outcome
		want    notifier.ActKind
	}{
		{EvidencePerson, notifier.OutcomeSent, notifier.ActSent}, {EvidencePerson, notifier.OutcomeNotSent, notifier.ActNotSent}, {EvidenceCancel, notifier.OutcomeUnknown, notifier.ActCancel},
		{EvidenceRedrive, notifier.OutcomeUnknown, notifier.ActRedrive}, {EvidenceLate, notifier.OutcomeSent, ""}, {EvidenceComplaint, notifier.OutcomeSent, ""}, {"receipt_sent", notifier.OutcomeSent, ""},
	} {
		if got, ok := tc.kind.Act(tc.outcome); got != tc.want || ok != (tc.want != "") {
			t.Errorf("%s %s: got %q, %v, want %q", tc.kind, tc.outcome, got, ok, tc.want)
		}
	}
}

func TestReceiptKind(t *testing.T) {
	t.Parallel()
	for _, r := range []notifier.Receipt{{State: notifier.StateSent}, {State: notifier.StateDelivered}, {State: notifier.StateRejected},
		{State: notifier.StateDelivered, Complaint: true}} {
		if s, ok := ReceiptKind(&r).Receipt(); !ok || s != r.State {
			t.Errorf("%s: got %s, %v, want %s", ReceiptKind(&r), s, ok, r.State)
		}
	}
	for _, k := range []EvidenceKind{EvidenceLate, EvidenceLookup, EvidenceLookupNone} {
		if _, ok := k.Receipt(); ok {
			t.Errorf("%s is no receipt", k)
		}
	}
}
