package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// lostResponseReturn returns the Return for a send_first call whose response was lost.
func lostResponseReturn(h ledger.LeaseID) ledger.Return {
	return ledger.Return{
		LeaseID: h, Reason: notifier.ReasonBackoff, After: time.Second, Try: true, Maybe: true, Fail: true, Record: true,
		Attempt: ledger.Attempt{Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonReplyLost},
	}
}

// transientFailureReturn returns the Return for a call that failed with a transient error and sent nothing.
func transientFailureReturn(h ledger.LeaseID) ledger.Return {
	return ledger.Return{
		LeaseID: h, Reason: notifier.ReasonBackoff, After: time.Second, Try: true, Fail: true, Record: true, Unsent: true,
		Attempt: ledger.Attempt{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonUnreachable},
	}
}

var returnRows = []row{
	{"a failed attempt is recorded even if the provider's response contains invalid text", func(w *world) {
		l := w.acceptLeased(sendFirst)
		b := ledger.Return{LeaseID: l.LeaseID(), Reason: notifier.ReasonBackoff, Maybe: true, Record: true,
			Attempt: ledger.Attempt{ProviderStatus: invalidText, ProviderID: invalidText}}
		if s := w.returnLease(me, b); s.Verdict != ledger.VerdictDone {
			w.Errorf("got %+v, want it done", s)
		}
		w.storeEvidence(you, ledger.Evidence{LeaseID: l.LeaseID(), Kind: ledger.EvidenceLate, Attempt: b.Attempt})
		if n := len(w.deliveryState(l.ID).Attempts); n != 2 {
			w.Errorf("got %d attempts, want 2", n)
		}
	}},
	{"returning a lease requeues the delivery with a reason and a due time", func(w *world) {
		l := w.acceptLeased(sendFirst)
		got := w.returnLease(me, ledger.Return{LeaseID: l.LeaseID(), Reason: notifier.ReasonThrottled, After: time.Minute})
		wantEqual(w, "result", got, ledger.WriteResult{Verdict: ledger.VerdictDone, State: notifier.StatePending, Reason: notifier.ReasonThrottled})
		w.wantState(l.ID, notifier.StatePending, notifier.ReasonThrottled, 0)
		if at := w.deliveryState(l.ID).NextAttemptAt; at == nil || !at.Equal(w.clock.Now().Add(time.Minute)) {
			w.Errorf("next attempt at %v, want in a minute", at)
		}
		w.advanceClock(time.Minute - time.Microsecond)
		w.wantNoLeases("deliveries before their time", w.lease(10, me))
		w.advanceClock(time.Microsecond)
		w.wantState(l.ID, notifier.StatePending, notifier.ReasonDue, 0)
		w.leaseOnlyDue(me)
	}},
	{"a returned lease appears in the timeline only if it records an attempt", func(w *world) {
		l := w.acceptLeased(sendFirst)
		b := transientFailureReturn(l.LeaseID())
		b.Attempt.StartedAt, b.Attempt.ProviderStatus, b.Attempt.ProviderID = w.clock.Now(), "503", "p"
		started := w.clock.Now()
		w.advanceClock(time.Second)
		finished := w.clock.Now()
		w.returnLease(me, b)
		w.advanceClock(time.Second)
		w.returnLease(you, ledger.Return{LeaseID: w.leaseID(you), Reason: notifier.ReasonCap})
		wantEqual(w, "attempts", w.deliveryState(l.ID).Attempts, []notifier.AttemptView{{
			Fence: 1, StartedAt: &started, FinishedAt: &finished, Outcome: "not_sent", Reason: notifier.ReasonUnreachable,
			ProviderStatus: "503", ProviderID: "p", Worker: string(me), Account: lane.Account,
		}})
	}},
	{"a returned attempt that may have arrived counts as possibly delivered", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.returnLease(me, lostResponseReturn(l.LeaseID()))
		w.wantState(l.ID, notifier.StatePending, notifier.ReasonBackoff, 1)
	}},
	{"a transient rejection uses an attempt but does not count against caps or as possibly delivered", func(w *world) {
		l := w.acceptLeased(sendFirst)
		no := func(h ledger.LeaseID) ledger.Return {
			b := transientFailureReturn(h)
			b.Unsent = false
			b.Attempt = ledger.Attempt{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused, ProviderStatus: "404"}
			return b
		}
		w.returnLease(me, no(l.LeaseID()))
		w.wantState(l.ID, notifier.StatePending, notifier.ReasonBackoff, 0)
		w.wantCapUsage(time.Time{})
		w.advanceClock(time.Second)
		l = w.leaseOnlyDue(me)
		if l.Tries != 1 || l.Maybe != 0 || l.Fails != 1 {
			w.Errorf("got %d tries, %d maybe, %d fails; want 1, 0, 1", l.Tries, l.Maybe, l.Fails)
		}
		w.wantCapUsage(time.Time{}, spentUnit(&l, 1, w.clock.Now()))
		for range maxAttempts - 2 {
			w.returnLease(me, no(l.LeaseID()))
			w.advanceClock(time.Second)
			l = w.leaseOnlyDue(me)
		}
		w.returnLease(me, no(l.LeaseID()))
		w.wantState(l.ID, notifier.StateDead, notifier.ReasonAttemptsUsed, 0)
		if a := w.deliveryState(l.ID).Attempts; len(a) != maxAttempts || a[0].Outcome != "rejected" || a[0].ProviderStatus != "404" {
			w.Errorf("got the attempts %+v, want %d that were rejected", a, maxAttempts)
		}
	}},
	{"an attempt that may have arrived is always recorded", func(w *world) {
		l := w.acceptLeased(sendFirst)
		b := lostResponseReturn(l.LeaseID())
		b.Record = false
		w.returnLease(me, b)
		w.wantState(l.ID, notifier.StatePending, notifier.ReasonBackoff, 1)
		w.wantCapUsage(w.clock.Now(), spentUnit(&l, 1, w.clock.Now()))
	}},
	{"retrying a return is idempotent, even after another worker leased the delivery", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.returnLease(me, lostResponseReturn(l.LeaseID()))
		wantEqual(w, "result", w.returnLease(me, lostResponseReturn(l.LeaseID())), ledger.WriteResult{Verdict: ledger.VerdictAlready, State: notifier.StatePending})
		w.advanceClock(time.Second)
		w.leaseOnlyDue(you)
		if v := w.returnLease(me, lostResponseReturn(l.LeaseID())).Verdict; v != ledger.VerdictAlready {
			w.Errorf("got %v, want already", v)
		}
		if d := w.deliveryState(l.ID); d.PossibleEffects != 2 || len(d.Attempts) != 2 {
			w.Errorf("got %+v, want the effect that may have been, and the attempt in flight", d)
		}
	}},
	{"requeuing a delivery without recording an attempt is idempotent", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.returnLease(me, ledger.Return{LeaseID: l.LeaseID()})
		if v := w.returnLease(me, ledger.Return{LeaseID: l.LeaseID()}).Verdict; v != ledger.VerdictAlready {
			w.Errorf("got %v, want already", v)
		}
	}},
	{"a retried return is not confused with another delivery of its notification", func(w *world) {
		w.accept(w.newIntent("k", sendFirst, 2))
		leased := w.lease(2, me)
		recorded := lostResponseReturn(leased[0].LeaseID())
		unrecorded := ledger.Return{LeaseID: leased[1].LeaseID(), Reason: notifier.ReasonCap, After: time.Hour}
		w.returnLease(me, recorded)
		w.advanceClock(leaseFor)
		w.sweep(false)
		// Both deliveries have the same fence and owner, but the second one was swept.
		wantEqual(w, "the returned delivery", w.returnLease(me, recorded).Verdict, ledger.VerdictAlready)
		wantEqual(w, "the swept delivery", w.returnLease(me, unrecorded).Verdict, ledger.VerdictFenced)
	}},
	{"retrying a return is idempotent while another delivery of its notification waits", func(w *world) {
		in := w.newIntent("k", sendFirst, 3)
		in.Deliveries[0].Lane = w.accountLane("other")
		in.Deliveries[2].Lane = w.accountLane("other")
		w.accept(in)
		b := ledger.Return{LeaseID: w.leaseID(me), Reason: notifier.ReasonCap, After: time.Hour}
		others, err := w.l.Lease(w.ctx, w.accountLane("other"), 2, you)
		wantEqual(w, "error", err, nil)
		for _, l := range others {
			w.returnLease(you, ledger.Return{LeaseID: l.LeaseID(), Reason: notifier.ReasonCap, After: time.Hour})
		}
		w.returnLease(me, b)
		wantEqual(w, "retry", w.returnLease(me, b).Verdict, ledger.VerdictAlready)
		b.ID = others[0].ID
		wantEqual(w, "another owner's delivery", w.returnLease(me, b).Verdict, ledger.VerdictFenced)
	}},
	{"a return is rejected for another owner, another fence or a swept lease", func(w *world) {
		l := w.acceptLeased(sendFirst)
		if v := w.returnLease(you, lostResponseReturn(l.LeaseID())).Verdict; v != ledger.VerdictFenced {
			w.Errorf("another's: got %v, want fenced", v)
		}
		if v := w.returnLease(me, lostResponseReturn(ledger.LeaseID{ID: l.ID, Fence: 9})).Verdict; v != ledger.VerdictFenced {
			w.Errorf("another fence: got %v, want fenced", v)
		}
		w.advanceClock(leaseFor)
		w.sweep(false)
		if v := w.returnLease(me, lostResponseReturn(l.LeaseID())).Verdict; v != ledger.VerdictFenced {
			w.Errorf("swept: got %v, want fenced", v)
		}
		w.leaseOnlyDue(you)
		if v := w.returnLease(me, lostResponseReturn(l.LeaseID())).Verdict; v != ledger.VerdictFenced {
			w.Errorf("swept and leased again: got %v, want fenced", v)
		}
		w.wantState(l.ID, notifier.StateSending, notifier.ReasonNone, 2)
	}},
	{"a return is rejected after the delivery has finished", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		if v := w.returnLease(me, lostResponseReturn(l.LeaseID())).Verdict; v != ledger.VerdictFenced {
			w.Errorf("got %v, want fenced", v)
		}
	}},
	{"requeuing a delivery that has a permit is rejected unless it is marked as not sent", func(w *world) {
		l := w.acceptPermitted()
		b := transientFailureReturn(l.LeaseID())
		b.Unsent = false
		if v := w.returnLease(me, b).Verdict; v != ledger.VerdictFenced {
			w.Errorf("without proof: got %v, want fenced", v)
		}
		w.wantState(l.ID, notifier.StateSending, notifier.ReasonNone, 1)
		if v := w.returnLease(me, transientFailureReturn(l.LeaseID())).Verdict; v != ledger.VerdictDone {
			w.Errorf("with proof: got %v, want done", v)
		}
		w.wantState(l.ID, notifier.StatePending, notifier.ReasonBackoff, 0)
		w.advanceClock(time.Second)
		next := w.leaseOnlyDue(you)
		if next.Fence != 2 || w.permit(me, next.LeaseID()) || !w.permit(you, next.LeaseID()) {
			w.Error("the next permit is not the new holder's alone")
		}
		w.complete(you, w.sentCompletion(next.LeaseID()))
		w.wantState(l.ID, notifier.StateSent, notifier.ReasonNone, 1)
	}},
	{"a delivery whose permit was swept cannot be requeued", func(w *world) {
		l := w.acceptPermitted()
		w.advanceClock(permitFor)
		w.sweep(false)
		if v := w.returnLease(me, transientFailureReturn(l.LeaseID())).Verdict; v != ledger.VerdictFenced {
			w.Errorf("got %v, want fenced", v)
		}
		w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonWorkerLost, 1)
	}},
	{"a delivery ends as dead after max_attempts, and retrying that return is idempotent", func(w *world) {
		l := w.acceptLeased(sendFirst)
		for range maxAttempts - 1 {
			w.returnLease(me, transientFailureReturn(l.LeaseID()))
			w.advanceClock(time.Second)
			l = w.leaseOnlyDue(me)
		}
		want := ledger.WriteResult{Verdict: ledger.VerdictClosed, State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed}
		wantEqual(w, "result", w.returnLease(me, transientFailureReturn(l.LeaseID())), want)
		want.Verdict = ledger.VerdictAlready
		wantEqual(w, "again", w.returnLease(me, transientFailureReturn(l.LeaseID())), want)
		w.wantState(l.ID, notifier.StateDead, notifier.ReasonAttemptsUsed, 0)
		if n := len(w.deliveryState(l.ID).Attempts); n != maxAttempts {
			w.Errorf("got %d attempts, want %d", n, maxAttempts)
		}
		w.wantNoLeases("dead deliveries", w.lease(10, me))
	}},
	{"a return that is not marked as a try does not count toward max_attempts", func(w *world) {
		l := w.acceptLeased(sendFirst)
		for range 3 * maxAttempts {
			b := transientFailureReturn(l.LeaseID())
			b.Try = false
			if v := w.returnLease(me, b).Verdict; v != ledger.VerdictDone {
				w.Fatalf("got %v, want done", v)
			}
			w.advanceClock(time.Second)
			l = w.leaseOnlyDue(me)
		}
	}},
	{"reaching max_unknown and max_attempts together ends the delivery as unknown", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.returnLease(me, transientFailureReturn(l.LeaseID()))
		w.advanceClock(time.Second)
		w.returnLease(me, lostResponseReturn(w.leaseID(me)))
		w.advanceClock(time.Second)
		got := w.returnLease(me, lostResponseReturn(w.leaseID(me))) // the third attempt, and the second unknown outcome
		wantEqual(w, "result", got, ledger.WriteResult{Verdict: ledger.VerdictClosed, State: notifier.StateUnknown, Reason: notifier.ReasonUnknownsUsed})
		w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonUnknownsUsed, maxUnknown)
	}},
	{"returning a cancelled delivery ends it as cancelled, even if an attempt may have arrived", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.cancel(l.ID)
		got := w.returnLease(me, lostResponseReturn(l.LeaseID()))
		wantEqual(w, "result", got, ledger.WriteResult{Verdict: ledger.VerdictClosed, State: notifier.StateCancelled, Reason: notifier.ReasonCaller})
		w.wantState(l.ID, notifier.StateCancelled, notifier.ReasonCaller, 1)
	}},
	{"a cancelled delivery whose permit went unused ends as cancelled and not possibly delivered", func(w *world) {
		l := w.acceptPermitted()
		w.cancel(l.ID)
		if v := w.returnLease(me, transientFailureReturn(l.LeaseID())); v.Verdict != ledger.VerdictClosed || v.State != notifier.StateCancelled {
			w.Errorf("got %+v, want cancelled", v)
		}
		w.wantState(l.ID, notifier.StateCancelled, notifier.ReasonCaller, 0)
	}},
}
