package fanout

import (
	"context"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/storage/waitreason"
)

const (
	// PageSize is the largest number of members in a Page.
	PageSize = 50_000
	// StepTimeout limits the time in which a ledger divides a fan-out into pages, and in which it counts one Page.
	StepTimeout = time.Minute
)

// Page counts some of a fan-out's members by their current state. It sets Counts, NextSend and Active.
type Page func(context.Context) (Progress, error)

// Tally counts the members of a page from a few columns of their rows, which a ledger adds in any order. Members are
// identified by their index in the page. A member without rows has been deleted, and is not counted.
//
// Most members have one of a few histories, such as "sent, with a receipt for delivery", so the state is computed once
// per history. The members whose state depends on further details are read in full.
type Tally struct {
	members []*history
	// empty is the root of all histories. pending and detailed are final: no further row changes them.
	empty, pending, detailed history
	hasSeveralOutcomes       bool
	progress                 Progress
}

// history is a node in a tree of facts. Members with the same facts, in the same order, share a node.
type history struct {
	earlier *history
	fact    fact
	later   []*history
	// members is set by Count.
	members int
}

// fact is the outcome of a delivery, or a receipt for it.
type fact struct {
	ordinal   uint16
	state     notifier.State
	isReceipt bool
}

// NewTally returns a Tally for a page of the given size.
func NewTally(members int) *Tally {
	t := new(Tally)
	t.members = slices.Repeat([]*history{&t.empty}, members)
	return t
}

// WaitSQL selects the last two arguments of AddUnfinished from a row of a queue.
var WaitSQL = `CASE WHEN reason IN ` + waitreason.Scheduled.SQL() + ` THEN due END AS scheduled, reason = 'next_channel' AS awaits_hop`

// AddUnfinished records that a member has a delivery without an outcome. scheduled is zero unless the delivery waits for
// its send time or for the end of quiet hours.
func (t *Tally) AddUnfinished(member int, scheduled time.Time, awaitsHop bool) {
	t.members[member] = &t.pending
	t.progress.addSendTime(scheduled)
	t.progress.Active = t.progress.Active || scheduled.IsZero() && !awaitsHop
}

// AddOutcome records the stored outcome of a member's delivery.
func (t *Tally) AddOutcome(member int, ordinal uint16, state notifier.State) {
	t.hasSeveralOutcomes = t.hasSeveralOutcomes || ordinal > 0
	t.addFact(member, fact{ordinal: ordinal, state: state})
}

// NeedsDetailsSQL is true for a row e of evidence whose effect on the state can depend on times, message IDs or accounts.
// That is a late report of a send, and any failure but the usual one: a failure of the delivery's only message, from its
// own account, and with no other receipt than "sent". The statement must define outcomes and reports as the tables
// outcome and evidence, or as the partitions that contain e.
const NeedsDetailsSQL = `CASE WHEN e.kind IN ('receipt_delivered', 'receipt_sent', 'receipt_part', 'receipt_complained') THEN false
	WHEN e.kind = 'receipt_rejected' THEN e.owner NOT IN (e.provider_id, e.provider_id || '@')
		OR (SELECT count(*) FROM outcomes o WHERE o.nid = e.nid AND o.ordinal = e.ordinal
			AND e.provider_id IN ('', o.provider_id) AND o.owner NOT LIKE '%@%') = 0
		OR (SELECT count(*) FROM reports x WHERE x.nid = e.nid AND x.ordinal = e.ordinal
			AND (x.kind NOT IN (e.kind, 'receipt_sent', 'receipt_part') OR x.owner <> e.owner OR x.provider_id <> e.provider_id)) > 0
	ELSE e.outcome = 'sent' OR e.kind LIKE 'receipt%' END`

// AddEvidence records evidence about a member's delivery. needsDetails is its value of NeedsDetailsSQL.
func (t *Tally) AddEvidence(member int, ordinal uint16, kind ledger.EvidenceKind, needsDetails bool) {
	if needsDetails {
		t.AddDetailed(member)
	} else if state, ok := kind.Receipt(); ok {
		t.addFact(member, fact{ordinal: ordinal, state: state, isReceipt: true})
	}
}

// NeedsCopies reports whether the ledger must call AddDetailed for each member that has a delivery with Terms.Copy.
// Call it after adding the outcomes.
func (t *Tally) NeedsCopies() bool { return t.hasSeveralOutcomes }

// AddDetailed makes Count read a member in full, unless it is unfinished.
func (t *Tally) AddDetailed(member int) {
	if t.members[member] != &t.pending {
		t.members[member] = &t.detailed
	}
}

func (t *Tally) addFact(member int, f fact) {
	h := t.members[member]
	if h == &t.pending || h == &t.detailed {
		return
	}
	i := slices.IndexFunc(h.later, func(later *history) bool { return later.fact == f })
	if i < 0 {
		i = len(h.later)
		h.later = append(h.later, &history{earlier: h, fact: f})
	}
	t.members[member] = h.later[i]
}

// Count returns the result of a Page, and must be called only once. It passes the members that must
// be read in full to read, which returns the states of those that still exist.
func (t *Tally) Count(read func(members []int) ([]notifier.State, error)) (Progress, error) {
	const perRead = 2000
	var detailed []int
	for i, h := range t.members {
		h.members++
		if h == &t.detailed {
			detailed = append(detailed, i)
		}
	}
	counts := map[notifier.State]int{}
	if t.pending.members > 0 {
		counts[notifier.StatePending] = t.pending.members
	}
	t.empty.countLater(counts)
	for part := range slices.Chunk(detailed, perRead) {
		states, err := read(part)
		if err != nil {
			return Progress{}, err
		}
		for _, state := range states {
			counts[state]++
		}
	}
	t.progress.Counts = counts
	return t.progress, nil
}

// countLater adds the members of all histories that continue h to counts.
func (h *history) countLater(counts map[notifier.State]int) {
	for _, later := range h.later {
		if later.members > 0 {
			counts[reach.State(later.deliveries())] += later.members
		}
		later.countLater(counts)
	}
}

// deliveries returns the finished deliveries of a member with the history h, in any order.
func (h *history) deliveries() (all []notifier.DeliveryState) {
	outcomes := map[uint16]notifier.State{}
	receipts := map[uint16][]notifier.ReceiptView{}
	for ; h.earlier != nil; h = h.earlier {
		if f := h.fact; f.isReceipt {
			receipts[f.ordinal] = append(receipts[f.ordinal], notifier.ReceiptView{State: f.state})
		} else {
			outcomes[f.ordinal] = f.state
		}
	}
	for ordinal, stored := range outcomes {
		state, _ := notifier.ApplyReceipts(stored, notifier.ReasonNone, "", receipts[ordinal])
		all = append(all, notifier.DeliveryState{State: state, Receipts: receipts[ordinal]})
	}
	return all
}
