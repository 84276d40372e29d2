package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// endChain ends a send_first delivery and each of its redrives with the next function, and returns the key revision
// of every redrive.
func (w *world) endChain(ends ...func(*world, ledger.LeaseID)) (revisions []int) {
	w.Helper()
	l := w.acceptLeased(sendFirst)
	for _, end := range ends {
		end(w, l.LeaseID())
		_, err := w.tryRedrive(tenant, notifier.Redrive{ID: l.ID, By: "ann", ExpiresAt: w.clock.Now().Add(expiry)})
		w.noError(err)
		l = w.leaseOnlyDue(me)
		revisions = append(revisions, l.Terms.KeyRevision)
	}
	return revisions
}

func endRejected(w *world, h ledger.LeaseID) {
	w.complete(me, rejectedCompletion(h, notifier.ReasonRefused))
}

func endCapped(w *world, h ledger.LeaseID) { w.complete(me, cappedCompletion(h)) }

func endBounced(w *world, h ledger.LeaseID) {
	w.complete(me, w.sentCompletion(h))
	w.storeReceipt(newReceipt(h.ID, "p-1", notifier.StateRejected, notifier.ReasonRefused))
}

func endUnknown(w *world, h ledger.LeaseID) {
	w.complete(me, ledger.Completion{LeaseID: h, State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, Called: true})
}

func endRejectedAfterCrash(w *world, _ ledger.LeaseID) {
	w.advanceClock(leaseFor)
	w.sweep(false)
	w.advanceClock(time.Minute)
	endRejected(w, w.leaseID(me))
}

// expireAfter returns a function that lets a delivery expire after one attempt with the given outcome.
func expireAfter(outcome notifier.Outcome) func(*world, ledger.LeaseID) {
	return func(w *world, h ledger.LeaseID) {
		w.returnLease(me, ledger.Return{LeaseID: h, Reason: notifier.ReasonBackoff, After: time.Second, Try: true, Record: true,
			Attempt: ledger.Attempt{Outcome: outcome}})
		w.advanceClock(expiry)
		w.expire()
	}
}

var redriveKeyRows = []row{
	{"each redrive of a rejection gets a new provider idempotency key", func(w *world) {
		wantEqual(w, "revisions", w.endChain(endRejected, expireAfter(notifier.OutcomeRejected), endBounced), []int{1, 2, 3})
	}},
	{"a redrive keeps the provider idempotency key unless the delivery was rejected", func(w *world) {
		wantEqual(w, "revisions", w.endChain(expireAfter(notifier.OutcomeNotSent), endRejected, endCapped, endRejected), []int{0, 1, 1, 2})
	}},
	{"after an unknown attempt, all later redrives keep the provider idempotency key", func(w *world) {
		wantEqual(w, "revisions", w.endChain(endRejected, endUnknown, endRejected, endRejected), []int{1, 1, 1, 1})
	}},
	{"a redrive keeps the provider idempotency key if a worker crashed before the rejection", func(w *world) {
		wantEqual(w, "revisions", w.endChain(endRejectedAfterCrash), []int{0})
	}},
	{"each hop of a restarted route renews its provider idempotency key independently", func(w *world) {
		w.accept(w.routedIntent(sendFirst, 1, 2, 3))
		first := w.finishHop(badContentCompletion)
		w.finishHop(func(h ledger.LeaseID) ledger.Completion {
			return ledger.Completion{LeaseID: h, State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, Called: true}
		})
		w.finishHop(badContentCompletion)
		w.noError(w.redriveInBulk(first))
		for _, want := range []int{1, 0, 1} {
			l := w.leaseOnlyDue(me)
			wantEqual(w, "revision", l.Terms.KeyRevision, want)
			endRejected(w, l.LeaseID())
			w.advanceRoute(first.Notification, nil)
		}
	}},
}
