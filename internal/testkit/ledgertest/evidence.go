package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func lateSentEvidence(l *ledger.Leased, at time.Time) ledger.Evidence {
	return ledger.Evidence{LeaseID: l.LeaseID(), Kind: ledger.EvidenceLate, Attempt: ledger.Attempt{
		StartedAt: at, Outcome: notifier.OutcomeSent, ProviderStatus: "200", ProviderID: "p-late",
	}}
}

func lateUnsentEvidence(l *ledger.Leased) ledger.Evidence {
	return ledger.Evidence{LeaseID: l.LeaseID(), Kind: ledger.EvidenceLateUnsent, Attempt: ledger.Attempt{
		Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate,
	}}
}

// acceptAndExpirePermit accepts a claim_first delivery and lets its permit expire, so that it ends as unknown.
func (w *world) acceptAndExpirePermit() ledger.Leased {
	w.Helper()
	l := w.acceptPermitted()
	w.advanceClock(permitFor)
	w.sweep(false)
	w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonWorkerLost, 1)
	return l
}

var evidenceRows = []row{
	{"an unknown outcome is shown as sent after a late success report", func(w *world) {
		l := w.acceptAndExpirePermit()
		started := w.clock.Now()
		w.advanceClock(time.Second)
		w.storeEvidence(me, lateSentEvidence(&l, started))
		w.wantState(l.ID, notifier.StateSent, notifier.ReasonNone, 1)
		at := w.clock.Now()
		got := w.deliveryState(l.ID).Attempts
		wantEqual(w, "late attempt", got[len(got)-1], notifier.AttemptView{
			Fence: l.Fence, StartedAt: &started, FinishedAt: &at, Outcome: "sent", ProviderStatus: "200", ProviderID: "p-late",
			Worker: string(me), Account: lane.Account, Late: true,
		})
		if n := w.readNotification(l.ID.Notification); n.State != notifier.StateSent || n.Counts[notifier.StateSent] != 1 {
			w.Errorf("got %q, %v; want sent", n.State, n.Counts)
		}
	}},
	{"late proof of not sending keeps the state unknown but clears the possible delivery", func(w *world) {
		l := w.acceptAndExpirePermit()
		w.storeEvidence(me, lateUnsentEvidence(&l))
		w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonWorkerLost, 0)
	}},
	{"a rejection reported after the lease expired leaves the outcome unknown", func(w *world) {
		l := w.acceptAndExpirePermit()
		e := lateSentEvidence(&l, w.clock.Now())
		e.Attempt.Outcome = notifier.OutcomeRejected
		w.storeEvidence(me, e)
		w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonWorkerLost, 1)
	}},
	{"a late report does not change a queued delivery", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.advanceClock(leaseFor)
		w.sweep(false)
		w.storeEvidence(me, lateSentEvidence(&l, w.clock.Now()))
		w.wantState(l.ID, notifier.StatePending, notifier.ReasonDue, 1)
		next := w.leaseOnlyDue(you)
		w.complete(you, w.sentCompletion(next.LeaseID()))
		w.storeEvidence(me, lateSentEvidence(&l, w.clock.Now()))
		w.wantState(l.ID, notifier.StateSent, notifier.ReasonNone, 2)
		late := 0
		for _, a := range w.deliveryState(l.ID).Attempts {
			if a.Late {
				late++
			}
		}
		if late != 1 {
			w.Errorf("got %d late attempts, want the one that was kept, once", late)
		}
	}},
	{"an expired send_first attempt that proves it sent nothing is not counted as possibly delivered", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.advanceClock(leaseFor)
		w.sweep(false)
		w.storeEvidence(me, lateUnsentEvidence(&l))
		w.wantState(l.ID, notifier.StatePending, notifier.ReasonDue, 0)
	}},
	{"a delivery's attempts are listed in lease order", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.advanceClock(leaseFor)
		w.sweep(false)
		next := w.leaseOnlyDue(you)
		w.returnLease(you, transientFailureReturn(next.LeaseID()))
		w.advanceClock(time.Second)
		w.storeEvidence(me, lateSentEvidence(&l, w.clock.Now()))
		w.leaseOnlyDue(me)
		type step struct {
			Fence   int64
			Outcome string
			Late    bool
		}
		var got []step
		for _, a := range w.deliveryState(l.ID).Attempts {
			got = append(got, step{a.Fence, a.Outcome, a.Late})
		}
		wantEqual(w, "timeline", got, []step{{1, "unknown", false}, {1, "sent", true}, {2, "not_sent", false}, {3, "", false}})
	}},
}
