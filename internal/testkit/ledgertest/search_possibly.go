package ledgertest

import (
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

var possibilityRows = []row{
	{"attempts of one delivery", func(w *world) {
		h := newDoubtHistory(w)
		h.add(0, 0) // two addresses, each sent once
		for _, l := range w.lease(2, me) {
			w.complete(me, w.sentCompletion(l.LeaseID()))
		}
		h.add(0)
		w.finishHop(badContentCompletion)
		for _, end := range []func(ledger.LeaseID) ledger.Completion{w.sentCompletion, lostReplyCompletion, badContentCompletion} {
			h.add(0)
			h.loseReply(0)
			w.finishHop(end)
		}
		h.add(0)
		w.finishHop(func(hold ledger.LeaseID) ledger.Completion {
			c := lostReplyCompletion(hold)
			c.State = notifier.StateDead
			c.Reason = notifier.ReasonAttemptsUsed
			return c
		})
		h.add(0)
		for range maxUnknown {
			h.loseReply(0) // the last one ends the delivery
		}
		h.wantCandidates(notifier.PossiblyDuplicated, 3)
		h.wantCandidates(notifier.PossiblyLost, 4)
	}},
	{"fallbacks", func(w *world) {
		h := newDoubtHistory(w)
		h.add(1, 2)
		w.finishHop(w.sentCompletion)
		for _, first := range []func(ledger.LeaseID) ledger.Completion{badContentCompletion, lostReplyCompletion} {
			h.add(1, 2)
			w.finishHop(first)
			w.finishHop(w.sentCompletion)
		}
		h.add(1, 2) // the first hop is still waiting for its retry
		h.loseReply(2 * giveUpAfter)
		w.advanceClockAndRoutes(giveUpAfter)
		w.complete(me, w.sentCompletion(w.leaseID(me)))
		h.wantCandidates(notifier.PossiblyDuplicated, 2)
	}},
	{"redrives", func(w *world) {
		h := newDoubtHistory(w)
		redrive := func(first func(ledger.LeaseID) ledger.Completion) (original notifier.DeliveryID) {
			h.add(0)
			original = w.finishHop(first)
			if err := w.redriveInBulk(original); err != nil {
				w.Fatal(err)
			}
			w.finishHop(w.sentCompletion)
			return original
		}
		redrive(badContentCompletion)
		redrive(lostReplyCompletion)
		w.storeReceipt(newReceipt(redrive(badContentCompletion), "", delivered, ""))
		h.wantCandidates(notifier.PossiblyDuplicated, 2)
		h.wantCandidates(notifier.PossiblyLost, 1)
	}},
	{"several batches over several months", func(w *world) {
		const each = 55
		h := newDoubtHistory(w)
		for range 2 {
			w.advanceClock(20 * 24 * time.Hour)
			h.add(0) // a period without a match
			w.finishHop(w.sentCompletion)
			w.advanceClock(40 * 24 * time.Hour)
			for range each {
				h.add(0)
			}
			for _, l := range w.lease(each, me) {
				w.complete(me, lostReplyCompletion(l.LeaseID()))
			}
		}
		h.wantCandidates(notifier.PossiblyLost, 2*each)
		recent := notifier.Search{Possibly: notifier.PossiblyLost, Filter: notifier.Filter{EndedSince: w.clock.Now()}, Limit: 500}
		wantEqual(w, "ended recently", w.searchAllPages(recent), h.newestFirst[:each])
		// The first batch has no match, so the search must continue within its window.
		rare := w.newIntent("rare", sendFirst, 1)
		rare.Type = "digest"
		id := w.accept(rare)[0].ID
		w.finishHop(lostReplyCompletion)
		h.add(make([]int, each)...)
		for _, l := range w.lease(each, me) {
			w.complete(me, lostReplyCompletion(l.LeaseID()))
		}
		wantEqual(w, "of one type", w.searchAllPages(notifier.Search{Possibly: notifier.PossiblyLost, Types: []string{"digest"}, Limit: 1}), []notifier.ID{id})
		wantEqual(w, "of another tenant", w.searchAllPages(notifier.Search{Possibly: notifier.PossiblyLost, Tenant: "other", Limit: 500}), nil)
	}},
}

func lostReplyCompletion(h ledger.LeaseID) ledger.Completion {
	return ledger.Completion{LeaseID: h, State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, Called: true,
		Attempt: ledger.Attempt{Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonReplyLost}}
}

// doubtHistory compares a ledger's candidates with the rule for possible duplicates and losses.
type doubtHistory struct {
	*world
	newestFirst []notifier.ID
}

func newDoubtHistory(w *world) *doubtHistory {
	return &doubtHistory{world: w}
}

// add accepts a send_first notification with one delivery for each of hops.
func (h *doubtHistory) add(hops ...int) {
	in := h.routedIntent(sendFirst, hops...)
	in.Key = fmt.Sprint("key-", len(h.newestFirst))
	h.newestFirst = slices.Insert(h.newestFirst, 0, h.accept(in)[0].ID)
}

// loseReply gives the only due delivery an unknown outcome, and schedules its retry.
func (h *doubtHistory) loseReply(after time.Duration) {
	c := lostReplyCompletion(h.leaseID(me))
	h.returnLease(me, ledger.Return{LeaseID: c.LeaseID, Reason: notifier.ReasonBackoff, After: after, Try: true, Maybe: true, Record: true, Attempt: c.Attempt})
}

// wantCandidates checks that the rule marks count notifications, and that a search returns only those. A ledger may
// return more, but if it did so in these common cases, searches would be slow.
func (h *doubtHistory) wantCandidates(p notifier.Possibility, count int) {
	h.Helper()
	s := notifier.Search{Possibly: p}
	var want []notifier.ID
	for _, id := range h.newestFirst {
		all := h.readNotification(id).Deliveries
		if slices.ContainsFunc(all, func(d notifier.DeliveryState) bool { return reach.Matches(&s, all, int(d.ID.Ordinal)) }) {
			want = append(want, id)
		}
	}
	wantEqual(h.world, "number possibly "+string(p), len(want), count)
	for _, s.Limit = range []int{max(1, count/3), 500} {
		wantEqual(h.world, fmt.Sprintf("possibly %s, in pages of %d", p, s.Limit), h.searchAllPages(s), want)
	}
}
