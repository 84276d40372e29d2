package ledgertest

import "github.com/notifier/notifier/internal/storage/ledger"

func (w *world) wantReturnedUnsent(owner ledger.Owner, h ledger.LeaseID, want bool) {
	w.Helper()
	if got, err := w.l.ReturnedUnsent(w.ctx, owner, h); err != nil || got != want {
		w.Errorf("ReturnedUnsent(%s, fence %d) = %t, %v; want %t", owner, h.Fence, got, err, want)
	}
}

var unsentRows = []row{
	{"proof of not sending applies only to the exact delivery, fence and owner", func(w *world) {
		l := w.acceptPermitted()
		h := l.LeaseID()
		w.wantReturnedUnsent(me, h, false)
		w.returnLease(me, transientFailureReturn(h))
		w.wantReturnedUnsent(me, h, true)
		w.wantReturnedUnsent(you, h, false)
		w.wantReturnedUnsent(me, ledger.LeaseID{ID: h.ID, Fence: h.Fence + 1}, false)
		h.ID.Ordinal++
		w.wantReturnedUnsent(me, h, false)
	}},
	{"an expired lease is not proof that nothing was sent", func(w *world) {
		l := w.acceptLeased(claimFirst)
		w.advanceClock(leaseFor)
		w.sweep(false)
		w.wantReturnedUnsent(me, l.LeaseID(), false)
		w.returnLease(me, transientFailureReturn(w.leaseID(me)))
		w.wantReturnedUnsent(me, l.LeaseID(), false)
	}},
	{"an unknown outcome is not proof that nothing was sent", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.returnLease(me, lostResponseReturn(l.LeaseID()))
		w.wantReturnedUnsent(me, l.LeaseID(), false)
	}},
}
