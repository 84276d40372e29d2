package route

import (
	"bytes"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// Repaired describes notifications after the journal's records were applied to them.
type Repaired struct {
	Result
	// Finished maps each notification that the ledger has to whether its deliveries have ended, by ordinal.
	Finished map[notifier.ID][]bool
}

// Add adds a repaired notification.
func (r *Repaired) Add(n *Notification) {
	r.Result.Add(&n.Plan)
	if r.Finished == nil {
		r.Finished = map[notifier.ID][]bool{}
	}
	for _, d := range n.Deliveries {
		r.Finished[n.ID] = append(r.Finished[n.ID], !d.isUnfinished())
	}
}

// Evidence is a lost receipt, late result or operator action that a repair stores.
type Evidence struct {
	ledger.Evidence
	By string
}

// Repair plans the changes that give a notification back the events that a restore has lost. records may also be about
// earlier notifications with the same idempotency key, and may include a permit only if it has no result. Repair is
// idempotent. An erasure only ends the deliveries.
func (n *Notification) Repair(records []journal.Record, now time.Time) {
	records = slices.SortedFunc(slices.Values(records), compareRecords)
	i := slices.IndexFunc(records, func(r journal.Record) bool { return r.Kind == journal.Erasure })
	var erasure *journal.Record
	if i >= 0 {
		erasure = &records[i]
	}
	calledHop := 0
	for _, d := range n.Deliveries {
		h := n.historyOf(d, records)
		if h.cancel == nil && erasure != nil {
			h.cancel = &journal.Record{At: erasure.At, Reason: notifier.ReasonForgotten, By: erasure.By}
		}
		if n.repairDelivery(d, &h, now) {
			calledHop = max(calledHop, d.Terms.Hop)
		}
	}
	calledHop = max(calledHop, n.stopOtherHops(records, now))
	n.repairRoute(calledHop, now)
}

// compareRecords orders records by time and then by content, so that their order in the journal does not matter.
func compareRecords(a, b journal.Record) int {
	if order := a.At.Compare(b.At); order != 0 {
		return order
	}
	return bytes.Compare(a.Append(nil), b.Append(nil))
}

// history holds the records that decide about one delivery.
type history struct {
	// call is a result, or a permit without one.
	call               *journal.Record
	receipts           []*journal.Record
	resolution, cancel *journal.Record
}

// historyOf selects d's records. A message can have several calls: those of a resubmission, and those of a redrive that
// the ledger lacks. The one that most likely arrived counts.
func (n *Notification) historyOf(d *Delivery, records []journal.Record) (best history) {
	var cancel *journal.Record
	effect := journal.EffectDigest(d.EffectKey)
	for i := range records {
		r := &records[i]
		if r.Effect != effect || r.Kind == journal.Erasure {
			continue
		}
		h := collectHistory(r.ID, records)
		if !n.concerns(d, r, &h) {
			continue
		}
		if r.Kind == journal.Cancel {
			// A later cancellation keeps the first one's reason, but can extend it to the whole notification.
			if cancel == nil {
				cancel = new(*r)
			}
			cancel.Whole = cancel.Whole || r.Whole
		}
		if h.rank() > best.rank() {
			best = h
		}
	}
	best.cancel = cancel
	return best
}

// collectHistory returns the call, receipts and resolution of one delivery ID.
func collectHistory(id notifier.DeliveryID, records []journal.Record) (h history) {
	for i := range records {
		switch r := &records[i]; {
		case r.ID != id:
		case r.Kind == journal.Receipt:
			h.receipts = append(h.receipts, r)
		case r.Kind == journal.Resolution:
			h.resolution = r
		case r.Kind == journal.Permit || r.Kind == journal.Result:
			if h.call == nil || rankCall(r) > rankCall(h.call) {
				h.call = r
			}
		}
	}
	return h
}

// concerns reports whether r, which has d's effect key and belongs to h, is about d.
func (n *Notification) concerns(d *Delivery, r *journal.Record, h *history) bool {
	if reach.IsRedrive(&d.View) {
		// A redrive has its own claim key. One that was requested after the record is stopped only as a duplicate.
		requested := d.SendAt.Truncate(time.Millisecond) // the precision of r.At
		return r.Redrive && r.ID.Ordinal == d.ID.Ordinal && (!requested.After(r.At) || h.mayHaveArrived())
	}
	if !r.Redrive {
		return true
	}
	// The original would repeat a lost redrive.
	isStored := r.ID.Notification == n.ID && int(r.ID.Ordinal) < len(n.Deliveries)
	return !isStored && r.Kind != journal.Cancel && h.mayHaveArrived() && d.canStandFor(h)
}

// canStandFor reports whether d can take the outcome of a lost redrive, or already has it. Otherwise, a second repair
// would add the original's own bounce or resolution to that outcome.
func (d *Delivery) canStandFor(redrive *history) bool {
	if d.View.State == notifier.StateUnknown {
		return redrive.rank() == rankUnknown
	}
	return d.isUnfinished() || d.View.Arrived()
}

// These rank what is known about a message, from the least likely arrival.
const (
	rankNone = iota
	rankNoCall
	rankFailed
	rankUnknown
	rankSent
)

func rankCall(r *journal.Record) int {
	switch {
	case r.Kind == journal.Permit || r.State == notifier.StateUnknown:
		return rankUnknown
	case r.State == notifier.StateSent:
		return rankSent
	}
	return rankFailed
}

func (h *history) rank() int {
	bounced := slices.ContainsFunc(h.receipts, func(r *journal.Record) bool { return r.State == notifier.StateRejected })
	switch {
	case h.resolution != nil && h.resolution.State == notifier.StateSent:
		return rankSent
	case bounced || h.resolution != nil:
		return rankFailed
	case len(h.receipts) > 0:
		return rankSent
	case h.call != nil:
		return rankCall(h.call)
	}
	return rankNoCall
}

func (h *history) mayHaveArrived() bool { return h.rank() >= rankUnknown }

// outcome returns the state in which the history's call ended, or "" if it shows no call. A receipt or a resolution as
// sent proves a call whose own records are missing.
func (h *history) outcome() (notifier.State, notifier.Reason, time.Time) {
	switch {
	case h.call != nil && h.call.Kind == journal.Result:
		return h.call.State, h.call.Reason, h.call.At
	case len(h.receipts) > 0:
		return notifier.StateSent, notifier.ReasonNone, h.receipts[0].At
	case h.call != nil:
		return notifier.StateUnknown, notifier.ReasonWorkerLost, h.call.At
	case h.resolution != nil && h.resolution.State == notifier.StateSent:
		return notifier.StateSent, notifier.ReasonNone, h.resolution.At
	}
	return "", notifier.ReasonNone, time.Time{}
}

// repairDelivery applies a history, and reports whether it ended d with a call.
func (n *Notification) repairDelivery(d *Delivery, h *history, now time.Time) (called bool) {
	state, reason, at := h.outcome()
	hasPermit := d.InFlight && d.Order == notifier.OrderClaimFirst
	wasUnfinished := d.isUnfinished()
	n.restoreReceipts(d, h.receipts)
	switch {
	case !wasUnfinished:
		if state == notifier.StateSent && d.View.State == notifier.StateUnknown {
			n.addEvidence(d, ledger.EvidenceLate, lostCall(state, at), "")
		}
	case hasPermit && h.cancel == nil && (state == "" || state == notifier.StateUnknown && h.call.Kind == journal.Permit):
		return false // the ledger has the permit, so its worker or the sweep ends the delivery
	case state != "":
		n.endWithLostCall(d, state, reason, at, now)
		called = true
	case hasPermit:
		n.endWithLostCall(d, notifier.StateUnknown, notifier.ReasonWorkerLost, h.cancel.At, now)
		called = true
	case h.cancel != nil:
		n.endDelivery(d, notifier.StateCancelled, h.cancel.Reason, now)
	}
	n.restoreActions(d, h, wasUnfinished)
	return called
}

// lostCall returns the attempt that stands for a call which ended in the given state.
func lostCall(state notifier.State, at time.Time) ledger.Attempt {
	a := ledger.Attempt{StartedAt: at, Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonLedgerRewound}
	if state == notifier.StateSent {
		a.Outcome = notifier.OutcomeSent
	} else if state == notifier.StateRejected {
		a.Outcome = notifier.OutcomeRejected
	}
	return a
}

func (n *Notification) endWithLostCall(d *Delivery, state notifier.State, reason notifier.Reason, at, now time.Time) {
	call := lostCall(state, at)
	if ledger.MayHaveArrived(call.Outcome) {
		d.View.PossibleEffects++
	}
	n.Plan.LostSends = append(n.Plan.LostSends, LostSend{d.ID, call})
	n.endDelivery(d, state, reason, now)
}

func (n *Notification) restoreReceipts(d *Delivery, receipts []*journal.Record) {
	for _, r := range receipts {
		if slices.ContainsFunc(d.View.Receipts, func(v notifier.ReceiptView) bool { return v.State == r.State }) {
			continue
		}
		d.View.Receipts = append(d.View.Receipts, notifier.ReceiptView{At: r.At, State: r.State, Reason: r.Reason})
		e := ledger.ReceiptEvidence(&notifier.Receipt{State: r.State, Reason: r.Reason, At: r.At})
		n.addEvidence(d, e.Kind, e.Attempt, "")
	}
}

// restoreActions records the cancellation and the resolution of a finished delivery.
func (n *Notification) restoreActions(d *Delivery, h *history, wasUnfinished bool) {
	if d.isUnfinished() {
		return
	}
	if c := h.cancel; c != nil && (wasUnfinished || c.Whole) && !reach.Has(&d.View, notifier.ActCancel) {
		d.View.Acts = append(d.View.Acts, notifier.ActView{Act: notifier.ActCancel, At: c.At})
		n.addEvidence(d, ledger.EvidenceCancel, ledger.Attempt{}, c.By)
	}
	if r := h.resolution; r != nil && !reach.Has(&d.View, notifier.ActSent) && !reach.Has(&d.View, notifier.ActNotSent) {
		outcome := ledger.ResolutionOutcome(r.State == notifier.StateSent)
		act, _ := ledger.EvidencePerson.Act(outcome)
		d.View.Acts = append(d.View.Acts, notifier.ActView{Act: act, At: r.At})
		n.addEvidence(d, ledger.EvidencePerson, ledger.Attempt{Outcome: outcome}, r.By)
	}
}

func (n *Notification) addEvidence(d *Delivery, kind ledger.EvidenceKind, a ledger.Attempt, by string) {
	n.Plan.Evidence = append(n.Plan.Evidence, Evidence{ledger.Evidence{LeaseID: ledger.LeaseID{ID: d.ID}, Kind: kind, Attempt: a}, by})
}

// stopOtherHops handles a claim_first route that was submitted again without an address that may have got the message.
// It ends a delivery of another hop as unknown, which stops the route, and returns that hop.
func (n *Notification) stopOtherHops(records []journal.Record, now time.Time) (hop int) {
	for i := range records {
		r := &records[i]
		hasEffect := func(d *Delivery) bool { return journal.EffectDigest(d.EffectKey) == r.Effect }
		if r.Hop == 0 || slices.ContainsFunc(n.Deliveries, hasEffect) {
			continue
		}
		if h := collectHistory(r.ID, records); !h.mayHaveArrived() {
			continue
		}
		for _, d := range n.filterDeliveries((*Delivery).isUnfinished) {
			isRival := d.Order == notifier.OrderClaimFirst && d.Terms.Hop != int(r.Hop) && !d.Terms.Copy && !reach.IsRedrive(&d.View)
			if !isRival || d.InFlight || d.isWaitingForEarlierHop() && d.Terms.Hop > int(r.Hop) {
				continue // a later hop starts only if the record's hop fails again, and its lease then comes here
			}
			n.endWithLostCall(d, notifier.StateUnknown, notifier.ReasonWorkerLost, r.At, now)
			hop = max(hop, d.Terms.Hop)
		}
	}
	return hop
}

// repairRoute brings the route up to date with the planned changes. calledHop is the last hop that had a lost call.
func (n *Notification) repairRoute(calledHop int, now time.Time) {
	if calledHop > 0 {
		for _, d := range n.filterDeliveries((*Delivery).isUnfinished) {
			if d.Order == notifier.OrderSendFirst {
				d.InFlight = false // the lease is the backup's, or has made no call yet
			}
			// A later hop starts only after such a delivery has ended.
			if d.atMostOnce() && d.Terms.Hop < calledHop && !reach.IsRedrive(&d.View) {
				n.abandonDelivery(d, now)
			}
		}
		hop := max(calledHop, n.Position.Hop)
		n.stopRouteAt(calledHop, now)
		n.setPosition(Position{Hop: hop, Due: now})
		return
	}
	hasNewReceipt := slices.ContainsFunc(n.Plan.Evidence, func(e Evidence) bool {
		_, isReceipt := e.Kind.Receipt()
		return isReceipt
	})
	if hasNewReceipt || len(n.Plan.End) > 0 && n.Position.Hop > 0 {
		// A receipt can reopen a route, or start the retry of a delivery that has none.
		n.setPosition(Position{Hop: max(n.Position.Hop, 1), Deadline: n.Position.Deadline, Due: now})
	}
}
