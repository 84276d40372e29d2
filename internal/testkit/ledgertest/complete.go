package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// bothOrders runs a test with claim_first and then with send_first, on the same ledger.
func bothOrders(test func(*world, notifier.Order)) func(*world) {
	return func(w *world) {
		for _, o := range []notifier.Order{claimFirst, sendFirst} {
			sub := *w
			sub.Helper()
			test(&sub, o)
		}
	}
}

// invalidText is a provider response with invalid UTF-8 and a NUL byte.
const invalidText = "550 \xff\x00 no"

var completeRows = []row{
	{"an outcome is recorded even if the provider's response contains invalid text", func(w *world) {
		l := w.acceptLeased(sendFirst)
		c := w.sentCompletion(l.LeaseID())
		c.Attempt.ProviderStatus, c.Attempt.ProviderID = invalidText, invalidText
		if s := w.complete(me, c); s.Verdict != ledger.VerdictDone {
			w.Errorf("got %+v, want it done", s)
		}
		w.wantState(l.ID, notifier.StateSent, notifier.ReasonNone, 1)
		w.readNotification(l.ID.Notification)
	}},
	{"a claim_first delivery can finish without a provider call", func(w *world) {
		l := w.acceptLeased(claimFirst)
		c := ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateUnknown, Reason: notifier.ReasonWorkerLost}
		wantEqual(w, "result", w.complete(me, c), ledger.WriteResult{Verdict: ledger.VerdictDone, State: c.State, Reason: c.Reason})
	}},
	{"a sent delivery is finished and records its attempt", func(w *world) {
		l := w.acceptPermitted()
		w.advanceClock(2 * time.Second)
		c := w.sentCompletion(l.LeaseID())
		w.advanceClock(time.Second)
		wantEqual(w, "result", w.complete(me, c), ledger.WriteResult{Verdict: ledger.VerdictDone, State: notifier.StateSent})
		w.wantState(l.ID, notifier.StateSent, notifier.ReasonNone, 1)
		started, finished := c.Attempt.StartedAt, w.clock.Now()
		wantEqual(w, "attempts", w.deliveryState(l.ID).Attempts, []notifier.AttemptView{{
			Fence: 1, StartedAt: &started, FinishedAt: &finished, Outcome: "sent", ProviderStatus: "200", ProviderID: "p-1", Worker: string(me), Account: lane.Account,
		}})
		w.wantNoLeases("finished deliveries", w.lease(10, you))
	}},
	{"a send_first delivery can be completed without a permit", func(w *world) {
		l := w.acceptLeased(sendFirst)
		if v := w.complete(me, w.sentCompletion(l.LeaseID())).Verdict; v != ledger.VerdictDone {
			w.Errorf("got %v, want done", v)
		}
		w.wantState(l.ID, notifier.StateSent, notifier.ReasonNone, 1)
	}},
	{"retrying a completion reports that it was already recorded", func(w *world) {
		l := w.acceptPermitted()
		w.complete(me, w.sentCompletion(l.LeaseID()))
		w.advanceClock(time.Hour)
		wantEqual(w, "result", w.complete(me, w.sentCompletion(l.LeaseID())), ledger.WriteResult{Verdict: ledger.VerdictAlready, State: notifier.StateSent})
		if d := w.deliveryState(l.ID); len(d.Attempts) != 1 || d.PossibleEffects != 1 {
			w.Errorf("got %d attempts and %d effects, want one", len(d.Attempts), d.PossibleEffects)
		}
	}},
	{"a completion that occurs twice in a batch is recorded once", func(w *world) {
		l := w.acceptPermitted()
		got, err := w.l.Complete(w.ctx, me, []ledger.Completion{w.sentCompletion(l.LeaseID()), w.sentCompletion(l.LeaseID())})
		if err != nil || got[0].Verdict != ledger.VerdictDone || got[1].Verdict != ledger.VerdictAlready {
			w.Errorf("got %+v, %v; want done, already", got, err)
		}
	}},
	{"a completion with the wrong owner, fence or delivery ID is rejected", func(w *world) {
		l := w.acceptLeased(sendFirst)
		for _, c := range []struct {
			owner ledger.Owner
			hold  ledger.LeaseID
		}{
			{you, l.LeaseID()},
			{me, ledger.LeaseID{ID: l.ID, Fence: l.Fence + 1}},
			{me, ledger.LeaseID{ID: l.ID, Fence: l.Fence - 1}},
			{me, ledger.LeaseID{ID: notifier.DeliveryID{Notification: l.ID.Notification, Ordinal: 7}, Fence: 1}},
		} {
			if v := w.complete(c.owner, w.sentCompletion(c.hold)).Verdict; v != ledger.VerdictFenced {
				w.Errorf("%s %v: got %v, want fenced", c.owner, c.hold, v)
			}
		}
		w.wantState(l.ID, notifier.StateSending, notifier.ReasonNone, 1)
	}},
	{"the former owner cannot complete a delivery after its permit was swept", func(w *world) {
		l := w.acceptPermitted()
		w.advanceClock(permitFor)
		w.sweep(false)
		if v := w.complete(me, w.sentCompletion(l.LeaseID())).Verdict; v != ledger.VerdictFenced {
			w.Errorf("got %v, want fenced", v)
		}
		w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonWorkerLost, 1)
	}},
	{"the former owner cannot complete a delivery that was requeued or finished by another worker", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.advanceClock(leaseFor)
		w.sweep(false)
		if v := w.complete(me, w.sentCompletion(l.LeaseID())).Verdict; v != ledger.VerdictFenced {
			w.Errorf("waiting again: got %v, want fenced", v)
		}
		other := w.leaseOnlyDue(you)
		w.complete(you, w.sentCompletion(other.LeaseID()))
		if v := w.complete(me, w.sentCompletion(l.LeaseID())).Verdict; v != ledger.VerdictFenced {
			w.Errorf("finished: got %v, want fenced", v)
		}
		w.wantState(l.ID, notifier.StateSent, notifier.ReasonNone, 2)
	}},
	{"a worker cannot complete a delivery after returning its lease", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.returnLease(me, ledger.Return{LeaseID: l.LeaseID(), Record: true})
		if v := w.complete(me, w.sentCompletion(l.LeaseID())).Verdict; v != ledger.VerdictFenced {
			w.Errorf("got %v, want fenced", v)
		}
	}},
	{"an expired lease can be completed until it is swept", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.advanceClock(10 * leaseFor)
		if v := w.complete(me, w.sentCompletion(l.LeaseID())).Verdict; v != ledger.VerdictDone {
			w.Errorf("got %v, want done", v)
		}
	}},
	{"a completion without a provider call records no attempt", func(w *world) {
		l := w.acceptLeased(claimFirst)
		w.complete(me, ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateSuppressed, Reason: notifier.ReasonCapped})
		w.wantState(l.ID, notifier.StateSuppressed, notifier.ReasonCapped, 0)
		if d := w.deliveryState(l.ID); len(d.Attempts) != 0 {
			w.Errorf("got attempts %+v, want none", d.Attempts)
		}
	}},
	{"an unknown outcome counts as possibly delivered, and a rejection does not", func(w *world) {
		w.accept(w.newIntent("k", claimFirst, 2))
		l := w.lease(2, me)
		for i := range l {
			w.permit(me, l[i].LeaseID())
		}
		w.complete(me, ledger.Completion{LeaseID: l[0].LeaseID(), State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, Called: true,
			Attempt: ledger.Attempt{Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonReplyLost}})
		w.complete(me, ledger.Completion{LeaseID: l[1].LeaseID(), State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress, Called: true,
			Attempt: ledger.Attempt{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress, ProviderStatus: "410"}})
		w.wantState(l[0].ID, notifier.StateUnknown, notifier.ReasonReplyLost, 1)
		w.wantState(l[1].ID, notifier.StateRejected, notifier.ReasonInvalidAddress, 0)
	}},
	{"a completion with a non-final state is rejected and writes nothing", func(w *world) {
		w.accept(w.newIntent("k", sendFirst, 2))
		l := w.lease(2, me)
		for _, s := range []notifier.State{notifier.StatePending, notifier.StateSending, ""} {
			if _, err := w.l.Complete(w.ctx, me, []ledger.Completion{w.sentCompletion(l[0].LeaseID()), {LeaseID: l[1].LeaseID(), State: s}}); err == nil {
				w.Errorf("state %q: got no error", s)
			}
		}
		w.wantState(l[0].ID, notifier.StateSending, notifier.ReasonNone, 1)
	}},
	{"a completion succeeds after the clock moves backward", func(w *world) {
		l := w.acceptPermitted()
		w.advanceClock(-time.Hour)
		if v := w.complete(me, w.sentCompletion(l.LeaseID())).Verdict; v != ledger.VerdictDone {
			w.Errorf("got %v, want done", v)
		}
	}},
}
