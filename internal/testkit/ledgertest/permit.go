package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

var permitRows = []row{
	{"the owner of a claim_first lease is granted a permit", func(w *world) {
		l := w.acceptPermitted()
		w.wantState(l.ID, notifier.StateSending, notifier.ReasonNone, 1)
		w.advanceClock(permitFor - time.Microsecond)
		if got := w.sweep(false); len(got) != 0 {
			w.Errorf("swept %+v before the permit was over", got)
		}
		w.advanceClock(time.Microsecond)
		if got := w.sweep(false); len(got) != 1 || got[0].State != notifier.StateUnknown {
			w.Errorf("swept %+v, want one unknown", got)
		}
	}},
	{"retrying a permit request succeeds until the permit expires", func(w *world) {
		l := w.acceptPermitted()
		if !w.permit(me, l.LeaseID()) {
			w.Error("refused")
		}
		w.advanceClock(permitFor)
		if w.permit(me, l.LeaseID()) {
			w.Error("granted when the permit's time was over")
		}
	}},
	{"a permit is denied to another owner or fence", func(w *world) {
		l := w.acceptLeased(claimFirst)
		if w.permit(you, l.LeaseID()) || w.permit(me, ledger.LeaseID{ID: l.ID, Fence: l.Fence + 1}) || w.permit(me, ledger.LeaseID{ID: l.ID}) {
			w.Error("granted what is not the caller's")
		}
		if !w.permit(me, l.LeaseID()) {
			w.Error("refused the holder")
		}
		if w.permit(you, l.LeaseID()) {
			w.Error("granted another's permit")
		}
	}},
	{"a permit is denied for a delivery that is not leased", func(w *world) {
		id := w.acceptPending(claimFirst)
		if w.permit(me, ledger.LeaseID{ID: id}) || w.permit("", ledger.LeaseID{ID: id}) {
			w.Error("granted without a lease")
		}
	}},
	{"a permit is denied after the sweep has ended the lease", func(w *world) {
		l := w.acceptLeased(claimFirst)
		w.advanceClock(leaseFor)
		w.sweep(false)
		if w.permit(me, l.LeaseID()) {
			w.Error("granted after the lease was swept")
		}
		l = w.leaseOnlyDue(you)
		if w.permit(me, l.LeaseID()) {
			w.Error("granted to the former owner")
		}
		if !w.permit(you, l.LeaseID()) {
			w.Error("refused the new owner")
		}
		w.advanceClock(permitFor)
		w.sweep(false)
		if w.permit(you, l.LeaseID()) {
			w.Error("granted after the permit was swept")
		}
		w.wantNoLeases("deliveries after a lost permit", w.lease(10, me))
	}},
	{"a permit is denied after the delivery was returned or completed", func(w *world) {
		l := w.acceptLeased(claimFirst)
		w.returnLease(me, ledger.Return{LeaseID: l.LeaseID()})
		if w.permit(me, l.LeaseID()) {
			w.Error("granted after a return")
		}
		l = w.leaseOnlyDue(me)
		w.complete(me, ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateSuppressed, Reason: notifier.ReasonCapped})
		if w.permit(me, l.LeaseID()) {
			w.Error("granted after the end")
		}
	}},
	{"a permit is denied for a cancelled delivery", func(w *world) {
		l := w.acceptLeased(claimFirst)
		w.cancel(l.ID)
		if w.permit(me, l.LeaseID()) {
			w.Error("granted")
		}
	}},
	{"retrying a permit request fails if the delivery was cancelled in between", func(w *world) {
		l := w.acceptPermitted()
		w.cancel(l.ID)
		if w.permit(me, l.LeaseID()) {
			w.Error("granted")
		}
	}},
	{"a permit is denied for an expired delivery", func(w *world) {
		l := w.acceptLeased(claimFirst)
		for range int(expiry / leaseFor) {
			w.advanceClock(leaseFor)
			w.renew(me, l.LeaseID())
		}
		if w.permit(me, l.LeaseID()) {
			w.Error("granted at the expiry")
		}
	}},
	{"a permit is denied for a send_first delivery", func(w *world) {
		l := w.acceptLeased(sendFirst)
		if w.permit(me, l.LeaseID()) {
			w.Error("granted")
		}
	}},
	{"a batch of permit requests returns a separate result for each delivery", func(w *world) {
		w.accept(w.newIntent("k", claimFirst, 3))
		l := w.lease(3, me)
		w.cancel(l[1].ID)
		var ask []ledger.Permit
		for i := range l {
			ask = append(ask, ledger.Permit{LeaseID: l[i].LeaseID(), For: permitFor})
		}
		got, err := w.l.Permit(w.ctx, me, ask)
		if err != nil {
			w.Fatal(err)
		}
		wantEqual(w, "answers", got, []bool{true, false, true})
	}},
}
