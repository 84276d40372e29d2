package ledgertest

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

var cancelRows = []row{
	{"a pending delivery is cancelled immediately", bothOrders(func(w *world, o notifier.Order) {
		id := notifier.DeliveryID{Notification: w.accept(w.newIntent(string(o), o, 1))[0].ID}
		wantEqual(w, "cancelled", w.cancel(id), []ledger.Cancelled{{ID: id, State: notifier.StateCancelled}})
		w.wantState(id, notifier.StateCancelled, notifier.ReasonCaller, 0)
	})},
	{"a leased claim_first delivery is cancelled if it has no permit yet", func(w *world) {
		l := w.acceptLeased(claimFirst)
		wantEqual(w, "cancelled", w.cancel(l.ID), []ledger.Cancelled{{ID: l.ID, State: notifier.StateCancelled}})
		if v := w.complete(me, w.sentCompletion(l.LeaseID())).Verdict; v != ledger.VerdictFenced {
			w.Errorf("complete: got %v, want fenced", v)
		}
		if v := w.returnLease(me, transientFailureReturn(l.LeaseID())).Verdict; v != ledger.VerdictFenced {
			w.Errorf("return: got %v, want fenced", v)
		}
		w.wantState(l.ID, notifier.StateCancelled, notifier.ReasonCaller, 0)
	}},
	{"cancelling a delivery in flight is reported as too late, and it may still be sent", func(w *world) {
		for _, o := range []notifier.Order{claimFirst, sendFirst} {
			w.accept(w.newIntent(string(o), o, 1))
			l := w.leaseOnlyDue(me)
			if o == claimFirst {
				w.permit(me, l.LeaseID())
			}
			wantEqual(w, "cancelled", w.cancel(l.ID), []ledger.Cancelled{{ID: l.ID, TooLate: true, State: notifier.StateSending}})
			if v := w.complete(me, w.sentCompletion(l.LeaseID())).Verdict; v != ledger.VerdictDone {
				w.Errorf("%s: complete: got %v, want done", o, v)
			}
			w.wantState(l.ID, notifier.StateSent, notifier.ReasonNone, 1)
		}
	}},
	{"cancelling a finished delivery does not change its state", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		wantEqual(w, "cancelled", w.cancel(l.ID), []ledger.Cancelled{{ID: l.ID, State: notifier.StateSent}})
	}},
	{"cancelling twice returns the same result", func(w *world) {
		id := w.acceptPending(sendFirst)
		first := w.cancel(id)
		wantEqual(w, "again", w.cancel(id), first)
	}},
	{"a second cancellation does not replace the first one's reason", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.cancel(l.ID)
		if _, err := w.tryCancel(tenant, []notifier.DeliveryID{l.ID}, notifier.Cancellation{Reason: notifier.ReasonOperator}); err != nil {
			w.Fatal(err)
		}
		w.returnLease(me, transientFailureReturn(l.LeaseID()))
		w.wantState(l.ID, notifier.StateCancelled, notifier.ReasonCaller, 0)
	}},
	{"cancelling another tenant's or a nonexistent delivery has no effect", func(w *world) {
		id := w.acceptPending(sendFirst)
		got, err := w.tryCancel("other", []notifier.DeliveryID{id}, notifier.Cancellation{Reason: notifier.ReasonCaller})
		if err != nil || len(got) != 0 {
			w.Errorf("another tenant's: got %+v, %v; want none", got, err)
		}
		if got := w.cancel(notifier.DeliveryID{Notification: id.Notification, Ordinal: 9}, notifier.DeliveryID{}); len(got) != 0 {
			w.Errorf("unknown: got %+v, want none", got)
		}
		w.wantState(id, notifier.StatePending, notifier.ReasonDue, 0)
	}},
	{"cancelling one delivery leaves the notification's other deliveries pending", func(w *world) {
		id := w.accept(w.newIntent("k", sendFirst, 3))[0].ID
		w.cancel(notifier.DeliveryID{Notification: id, Ordinal: 1})
		n := w.readNotification(id)
		wantEqual(w, "counts", n.Counts, map[notifier.State]int{notifier.StatePending: 2, notifier.StateCancelled: 1})
	}},
	{"a cancelled delivery still reports an earlier attempt that may have arrived", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.returnLease(me, lostResponseReturn(l.LeaseID()))
		w.cancel(l.ID)
		w.wantState(l.ID, notifier.StateCancelled, notifier.ReasonCaller, 1)
	}},
}
