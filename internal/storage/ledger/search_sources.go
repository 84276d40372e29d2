package ledger

import (
	"slices"

	"github.com/notifier/notifier"
)

// Sources describes which stored rows a ledger must read to search by delivery state and
// reason. The rows that it finds must still be checked against the full filter.
type Sources struct {
	// All requires a full scan, because most deliveries may match.
	All bool
	// Waiting and Sending select unfinished deliveries.
	Waiting, Sending bool
	// Reason, if set, selects the deliveries that ended with this reason in a state other
	// than sent, or that have evidence with this reason.
	Reason notifier.Reason
	// Ended selects the deliveries that ended in this state. EvidenceKinds selects the deliveries
	// that have evidence of these kinds, such as a receipt.
	Ended         notifier.State
	EvidenceKinds []EvidenceKind
	// Parts, if set, replaces the other fields: the search must read the rows of each part.
	Parts []Sources
}

// Split returns the parts of s, or else s itself.
func (s Sources) Split() []Sources {
	if s.Parts != nil {
		return s.Parts
	}
	return []Sources{s}
}

// SourcesOf returns which stored rows a ledger must read for the search s.
func SourcesOf(s *notifier.Search) Sources {
	switch {
	case len(s.States) > 0:
		return sourcesOfStates(s)
	case s.State == notifier.StatePending:
		return Sources{Waiting: true}
	case s.State == "" && slices.Contains(notifier.AllWaitReasons(), s.Reason):
		return sourcesOfWaitReason(s)
	case s.State == notifier.StateSending:
		return Sources{Sending: true}
	case s.Unfinished:
		return Sources{Waiting: true, Sending: true}
	case s.Reason != "":
		return Sources{Reason: s.Reason}
	case s.State == notifier.StateDelivered:
		return Sources{EvidenceKinds: []EvidenceKind{receiptKind(notifier.StateDelivered), EvidenceComplaint}}
	case s.State == notifier.StateRejected:
		return Sources{Ended: s.State, EvidenceKinds: []EvidenceKind{receiptKind(notifier.StateRejected)}}
	case s.State == notifier.StateSent, s.State == "":
		return Sources{All: true}
	}
	return Sources{Ended: s.State}
}

// sourcesOfWaitReason adds the finished deliveries to the waiting ones, because a receipt can end a delivery with a
// reason such as bad_credentials.
func sourcesOfWaitReason(s *notifier.Search) Sources {
	unfinished := Sources{Waiting: true, Sending: s.Reason == notifier.ReasonPaused}
	if s.Unfinished {
		return unfinished
	}
	return Sources{Parts: []Sources{unfinished, {Reason: s.Reason}}}
}

// sourcesOfStates returns one part per state, unless one of them needs a full scan anyway.
func sourcesOfStates(s *notifier.Search) (all Sources) {
	one := notifier.Search{Filter: s.Filter}
	for _, one.State = range s.States {
		part := SourcesOf(&one)
		if part.All {
			return part
		}
		all.Parts = append(all.Parts, part)
	}
	return all
}

func receiptKind(s notifier.State) EvidenceKind {
	return ReceiptKind(&notifier.Receipt{State: s})
}
