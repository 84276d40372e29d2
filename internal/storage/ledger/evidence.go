package ledger

import (
	"strings"
	"time"

	"github.com/notifier/notifier"
)

// Evidence is additional information about a delivery, such as a late response or a
// receipt. It is stored beside the outcome and never modifies it.
type Evidence struct {
	LeaseID
	Kind    EvidenceKind
	Attempt Attempt
	// Cause is CauseStop for a receipt that reports a STOP.
	Cause notifier.SuppressionCause
}

// ProvesSent reports whether e resolves an unknown outcome as sent.
func (e Evidence) ProvesSent() bool {
	return (e.Kind == EvidenceLate || e.Kind == EvidenceLookup || e.Kind == EvidencePerson) && e.Attempt.Outcome == notifier.OutcomeSent
}

// EvidenceKind identifies the source and meaning of Evidence.
type EvidenceKind string

const (
	// EvidenceLate is a result reported by a worker that had lost its lease.
	EvidenceLate EvidenceKind = "late"
	// EvidenceLateUnsent records that a worker lost its lease and provably sent nothing.
	EvidenceLateUnsent EvidenceKind = "late_unsent"
	// EvidenceLookup records that a provider lookup found the message.
	EvidenceLookup EvidenceKind = "lookup"
	// EvidenceLookupNone records that the provider was queried for the message and did not
	// find it. The message may still have been sent, but the provider is not queried again.
	EvidenceLookupNone EvidenceKind = "lookup_none"
	// EvidenceComplaint is a receipt that reports a spam complaint. See Receipt.Kind
	// for other receipts.
	EvidenceComplaint EvidenceKind = "receipt_complained"
	// EvidencePart is a receipt with Receipt.PartDelivered.
	EvidencePart EvidenceKind = "receipt_part"
	// EvidencePerson, EvidenceCancel and EvidenceRedrive record a manual resolution, a
	// cancellation and a redrive. A delivery has at most one of each.
	EvidencePerson  EvidenceKind = "person"
	EvidenceCancel  EvidenceKind = "cancel"
	EvidenceRedrive EvidenceKind = "redrive"
	// EvidenceResend and EvidenceResendOf record a resend on the original and on the new delivery.
	// Their owner is the other delivery's ID.
	EvidenceResend   EvidenceKind = "resend"
	EvidenceResendOf EvidenceKind = "resend_of"
)

// receiptPrefix is the prefix of every receipt's EvidenceKind.
const receiptPrefix = "receipt_"

// ReceiptKind returns the [EvidenceKind] under which the ledger stores the receipt. It depends only
// on State, Complaint and PartDelivered.
func ReceiptKind(r *notifier.Receipt) EvidenceKind {
	if r.Complaint {
		return EvidenceComplaint
	}
	if r.PartDelivered {
		return EvidencePart
	}
	return EvidenceKind(receiptPrefix + string(r.State))
}

// ReceiptEvidence converts a receipt to the record that the ledger stores. Other evidence is
// stored under the ID of the worker that reported it. A receipt belongs to no worker's
// attempt, so it is stored under the provider's message ID.
func ReceiptEvidence(r *notifier.Receipt) Evidence {
	e := Evidence{LeaseID: LeaseID{ID: r.Delivery}, Kind: ReceiptKind(r), Attempt: Attempt{StartedAt: r.At,
		Outcome: notifier.OutcomeSent, Reason: r.Reason, ProviderStatus: r.ProviderStatus, ProviderID: r.ProviderID}}
	if r.State == notifier.StateRejected {
		e.Attempt.Outcome = notifier.OutcomeRejected
	}
	if r.Cause == notifier.CauseStop {
		e.Cause = r.Cause
	}
	return e
}

// Receipt returns the state reported by a receipt of kind k. ok is false if k is not a
// receipt.
func (k EvidenceKind) Receipt() (s notifier.State, ok bool) {
	word, ok := strings.CutPrefix(string(k), receiptPrefix)
	if k == EvidenceComplaint {
		return notifier.StateDelivered, true
	}
	if k == EvidencePart {
		return notifier.StateSent, true
	}
	return notifier.State(word), ok
}

// Act returns the operator action recorded by evidence of kind k with outcome o. ok is
// false if k is not an operator action.
func (k EvidenceKind) Act(o notifier.Outcome) (act notifier.ActKind, ok bool) {
	switch k {
	case EvidenceCancel:
		return notifier.ActCancel, true
	case EvidenceRedrive:
		return notifier.ActRedrive, true
	case EvidencePerson:
		if o == notifier.OutcomeSent {
			return notifier.ActSent, true
		}
		return notifier.ActNotSent, true
	case EvidenceLate, EvidenceLateUnsent, EvidenceLookup, EvidenceLookupNone, EvidenceComplaint, EvidencePart, EvidenceResend, EvidenceResendOf:
	}
	return "", false
}

// LookupCandidate is a delivery with an unknown outcome, for which the provider has not yet
// been queried to find out whether it received the message.
type LookupCandidate struct {
	notifier.Delivery
	// Fence identifies the final attempt.
	Fence      int64
	FinishedAt time.Time
}
