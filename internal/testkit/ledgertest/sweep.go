package ledgertest

import (
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// sweptResult returns the expected sweep result for a delivery. maybe counts its attempts that may have arrived.
func sweptResult(l *ledger.Leased, state notifier.State, reason notifier.Reason, maybe int) ledger.Swept {
	return ledger.Swept{
		ID: l.ID, Tenant: l.Tenant, Type: l.Type, Order: l.Order, Lane: l.Lane, Fence: l.Fence, EffectKey: l.EffectKey,
		Tombstone: l.Terms.Tombstone, State: state, Reason: reason, Maybe: maybe,
	}
}

var sweepRows = []row{
	{"the sweep ignores leases that have not expired", func(w *world) {
		w.acceptLeased(sendFirst)
		w.advanceClock(leaseFor - time.Microsecond)
		if got := w.sweep(false); len(got) != 0 {
			w.Errorf("swept %+v, want none", got)
		}
	}},
	{"an expired claim_first lease without a permit is requeued as not sent", func(w *world) {
		l := w.acceptLeased(claimFirst)
		w.advanceClock(leaseFor)
		wantEqual(w, "swept", w.sweep(false), []ledger.Swept{sweptResult(&l, notifier.StatePending, notifier.ReasonDue, 0)})
		w.wantState(l.ID, notifier.StatePending, notifier.ReasonDue, 0)
		at := w.clock.Now()
		wantEqual(w, "attempts", w.deliveryState(l.ID).Attempts, []notifier.AttemptView{{
			Fence: 1, FinishedAt: &at, Outcome: "not_sent", Reason: notifier.ReasonLeaseLapsed, Worker: string(me), Account: lane.Account,
		}})
		if next := w.leaseOnlyDue(you); next.Fence != 2 || next.Tries != 1 || next.Maybe != 0 {
			w.Errorf("got %+v, want fence 2, one try, none that may have arrived", next)
		}
	}},
	{"an expired send_first lease is requeued and counts as possibly delivered", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.advanceClock(leaseFor)
		want := sweptResult(&l, notifier.StatePending, notifier.ReasonDue, 1)
		want.Repeats = true
		wantEqual(w, "swept", w.sweep(false), []ledger.Swept{want})
		w.wantState(l.ID, notifier.StatePending, notifier.ReasonDue, 1)
		if got := w.deliveryState(l.ID).Attempts; len(got) != 1 || got[0].Outcome != "unknown" || got[0].Reason != notifier.ReasonLeaseLapsed {
			w.Errorf("got %+v, want one unknown attempt, lease_lapsed", got)
		}
		if next := w.leaseOnlyDue(you); next.Fence != 2 || next.Tries != 1 || next.Maybe != 1 {
			w.Errorf("got %+v, want fence 2, one try, one that may have arrived", next)
		}
	}},
	{"an expired send_first lease ends as unknown if the policy forbids resending", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		in.Deliveries[0].Terms.Unknown = notifier.UnknownStop
		w.accept(in)
		l := w.leaseOnlyDue(me)
		w.advanceClock(leaseFor)
		wantEqual(w, "swept", w.sweep(false), []ledger.Swept{sweptResult(&l, notifier.StateUnknown, notifier.ReasonWorkerLost, 1)})
		w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonWorkerLost, 1)
	}},
	{"without max_unknown, expired leases back off from the third, and never end the delivery", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		d := &in.Deliveries[0]
		d.Terms.Retry = notifier.Retry{Initial: 250 * time.Millisecond, Factor: 1, Max: time.Second}
		w.accept(in)
		for range 3 { // failures of another kind must not hide the expired leases
			w.returnLease(me, ledger.Return{LeaseID: w.leaseID(me), Reason: notifier.ReasonThrottled, Fail: true})
		}
		for n := 1; n <= 9; n++ {
			l := w.leaseOnlyDue(me)
			w.sweep(true)
			w.wantState(l.ID, notifier.StatePending, notifier.ReasonDue, n)
			if n < 3 {
				continue
			}
			if early := w.lease(1, me); len(early) != 0 {
				w.Fatalf("the delivery is due at once after %d expired leases", n)
			}
			w.advanceClock(time.Second << (n - 3))
		}
		w.leaseOnlyDue(me)
	}},
	{"an expired lease is swept only once", func(w *world) {
		w.acceptLeased(sendFirst)
		w.advanceClock(leaseFor)
		w.sweep(false)
		if got := w.sweep(false); len(got) != 0 {
			w.Errorf("swept %+v, want none", got)
		}
	}},
	{"a claim_first delivery ends as dead when expired leases use up max_attempts", func(w *world) {
		var l ledger.Leased
		w.acceptPending(claimFirst)
		var got []ledger.Swept
		for range maxAttempts {
			l = w.leaseOnlyDue(me)
			w.advanceClock(leaseFor)
			got = w.sweep(false)
		}
		wantEqual(w, "swept", got, []ledger.Swept{sweptResult(&l, notifier.StateDead, notifier.ReasonAttemptsUsed, 0)})
		w.wantState(l.ID, notifier.StateDead, notifier.ReasonAttemptsUsed, 0)
	}},
	{"a send_first delivery ends as unknown when expired leases use up max_unknown", func(w *world) {
		var l ledger.Leased
		w.acceptPending(sendFirst)
		var got []ledger.Swept
		for range maxUnknown {
			l = w.leaseOnlyDue(me)
			w.advanceClock(leaseFor)
			got = w.sweep(false)
		}
		wantEqual(w, "swept", got, []ledger.Swept{sweptResult(&l, notifier.StateUnknown, notifier.ReasonUnknownsUsed, maxUnknown)})
		w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonUnknownsUsed, maxUnknown)
	}},
	{"a send_first delivery ends as dead when expired leases use up max_attempts", func(w *world) {
		l := w.acceptLeased(sendFirst)
		for range maxAttempts - 1 {
			w.returnLease(me, transientFailureReturn(l.LeaseID()))
			w.advanceClock(time.Second)
			l = w.leaseOnlyDue(me)
		}
		w.advanceClock(leaseFor)
		wantEqual(w, "swept", w.sweep(false), []ledger.Swept{sweptResult(&l, notifier.StateDead, notifier.ReasonAttemptsUsed, 1)})
		w.wantState(l.ID, notifier.StateDead, notifier.ReasonAttemptsUsed, 1)
	}},
	{"an expired permit ends the delivery as unknown, and it is never retried", func(w *world) {
		l := w.acceptPermitted()
		w.advanceClock(permitFor)
		wantEqual(w, "swept", w.sweep(false), []ledger.Swept{sweptResult(&l, notifier.StateUnknown, notifier.ReasonWorkerLost, 1)})
		w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonWorkerLost, 1)
		if got := w.deliveryState(l.ID).Attempts; len(got) != 1 || got[0].Outcome != "unknown" || got[0].Reason != notifier.ReasonWorkerLost {
			w.Errorf("got %+v, want one unknown attempt, worker_lost", got)
		}
		w.advanceClock(expiry)
		w.sweep(true)
		w.wantNoLeases("deliveries after a lost permit", w.lease(10, you))
	}},
	{"an expired lease of a cancelled delivery ends as cancelled and is not requeued", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.cancel(l.ID)
		w.advanceClock(leaseFor)
		wantEqual(w, "swept", w.sweep(false), []ledger.Swept{sweptResult(&l, notifier.StateCancelled, notifier.ReasonCaller, 1)})
		w.wantState(l.ID, notifier.StateCancelled, notifier.ReasonCaller, 1)
	}},
	{"an expired permit ends as unknown even if the delivery was cancelled", func(w *world) {
		l := w.acceptPermitted()
		w.cancel(l.ID)
		w.advanceClock(permitFor)
		w.sweep(false)
		w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonWorkerLost, 1)
	}},
	{"the sweep at startup ends all leases, including those that have not expired", func(w *world) {
		w.accept(w.newIntent("c", claimFirst, 2), w.newIntent("s", sendFirst, 1))
		l := w.lease(3, me)
		w.permit(me, l[1].LeaseID())
		got := w.sweep(true)
		states := map[notifier.DeliveryID]notifier.State{}
		for _, s := range got {
			states[s.ID] = s.State
		}
		wantEqual(w, "states", states, map[notifier.DeliveryID]notifier.State{
			l[0].ID: notifier.StatePending, l[1].ID: notifier.StateUnknown, l[2].ID: notifier.StatePending,
		})
		if got := w.lease(10, you); len(got) != 2 {
			w.Errorf("leased %d, want the 2 that are due again", len(got))
		}
	}},
	{"the sweep takes the oldest expired leases first, up to its limit", func(w *world) {
		for i := range 3 {
			w.accept(w.newIntent(strconv.Itoa(i), sendFirst, 1))
			w.leaseOnlyDue(me)
			w.advanceClock(time.Second)
		}
		w.advanceClock(leaseFor)
		got, err := w.l.Sweep(w.ctx, 2, false)
		if err != nil || len(got) != 2 || string(got[0].ID.Notification[:]) > string(got[1].ID.Notification[:]) {
			w.Errorf("got %+v, %v; want the two oldest", got, err)
		}
		if got := w.sweep(false); len(got) != 1 {
			w.Errorf("swept %d, want the one that is left", len(got))
		}
	}},
	{"after a worker crashes early, its delivery is requeued, and counts as possibly sent only if it is at-least-once", bothOrders(func(w *world, o notifier.Order) {
		in := w.newIntent(string(o), o, 1)
		in.Type = "another_type"
		w.accept(in)
		l := w.leaseOnlyDue(me)
		w.advanceClock(leaseFor)
		if got := w.sweep(false); len(got) != 1 || got[0].Order != o || got[0].Type != "another_type" {
			w.Errorf("swept %+v, want one of order %s", got, o)
		}
		want := 0
		if o == sendFirst {
			want = 1
		}
		w.wantState(l.ID, notifier.StatePending, notifier.ReasonDue, want)
		w.cancel(l.ID)
	})},
}

var expireRows = []row{
	{"a pending delivery ends as expired after its expiry time", func(w *world) {
		w.accept(w.newIntent("old", sendFirst, 2))
		w.advanceClock(time.Minute)
		fresh := w.accept(w.newIntent("fresh", sendFirst, 1))[0].ID
		w.advanceClock(expiry - time.Minute)
		got := w.expire()
		if len(got) != 2 || got[0].State != notifier.StateExpired || got[0].Reason != notifier.ReasonTooLate || got[0].Lane != lane {
			w.Fatalf("got %+v, want two expired, too_late", got)
		}
		w.wantState(got[0].ID, notifier.StateExpired, notifier.ReasonTooLate, 0)
		w.wantState(notifier.DeliveryID{Notification: fresh}, notifier.StatePending, notifier.ReasonDue, 0)
		if got := w.expire(); len(got) != 0 {
			w.Errorf("expired %+v again", got)
		}
	}},
	{"a delivery does not expire before its expiry time", func(w *world) {
		w.acceptPending(sendFirst)
		w.advanceClock(expiry - time.Microsecond)
		if got := w.expire(); len(got) != 0 {
			w.Errorf("expired %+v, want none", got)
		}
	}},
	{"a delivery that is due after its expiry also expires", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.returnLease(me, ledger.Return{LeaseID: l.LeaseID(), Reason: notifier.ReasonCap, After: 2 * expiry})
		w.advanceClock(expiry)
		if got := w.expire(); len(got) != 1 {
			w.Errorf("expired %d, want 1", len(got))
		}
	}},
	{"an expired delivery has its wait reason only if it never became due", func(w *world) {
		for after, want := range map[time.Duration]notifier.Reason{2 * expiry: notifier.ReasonCap, expiry / 2: notifier.ReasonNone} {
			w.accept(w.newIntent(after.String(), sendFirst, 1))
			l := w.leaseOnlyDue(me)
			w.returnLease(me, ledger.Return{LeaseID: l.LeaseID(), Reason: notifier.ReasonCap, After: after, Fail: true})
			w.advanceClock(expiry)
			got := w.expire()
			if len(got) != 1 {
				w.Fatalf("expired %d, want 1", len(got))
			}
			wantEqual(w, "expiry", got[0].Expiry, ledger.Expiry{WaitReason: want, Fails: 1, Address: l.Address.Value})
		}
	}},
	{"leased deliveries do not expire", bothOrders(func(w *world, o notifier.Order) {
		w.accept(w.newIntent(string(o), o, 1))
		l := w.leaseOnlyDue(me)
		w.advanceClock(expiry)
		if got := w.expire(); len(got) != 0 {
			w.Errorf("expired %+v, want none", got)
		}
		w.complete(me, ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateExpired, Reason: notifier.ReasonTooLate})
	})},
	{"an expired delivery still reports earlier attempts that may have arrived", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.returnLease(me, lostResponseReturn(l.LeaseID()))
		w.advanceClock(expiry)
		if got := w.expire(); len(got) != 1 || got[0].Maybe != 1 {
			w.Errorf("got %+v, want one of which an attempt may have arrived", got)
		}
		w.wantState(l.ID, notifier.StateExpired, notifier.ReasonTooLate, 1)
	}},
	{"one call expires no more deliveries than its limit", func(w *world) {
		w.accept(w.newIntent("k", sendFirst, 3))
		w.advanceClock(expiry)
		if got, err := w.l.Expire(w.ctx, 2); err != nil || len(got) != 2 {
			w.Errorf("got %d, %v; want 2", len(got), err)
		}
	}},
}
