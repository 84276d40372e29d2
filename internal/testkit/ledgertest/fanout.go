package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
)

// createFanout creates a fan-out and returns the record that the ledger should hold if the key is new.
func (w *world) createFanout(key, typ string) fanout.Fanout {
	w.Helper()
	f := fanout.Fanout{ID: fanout.ID(tenant, key), Tenant: tenant, Key: key, Type: typ, Fingerprint: []byte(typ)}
	wantEqual(w, "create", w.l.CreateFanout(w.ctx, &f, time.Hour), nil)
	f.CreatedAt, f.ClosesAt = w.clock.Now(), w.clock.Now().Add(time.Hour)
	return f
}

func (w *world) addMember(id, recipient string, deliveries int) notifier.ID {
	in := w.newIntent(fanout.MemberKey(id, recipient), sendFirst, deliveries)
	for i := range in.Deliveries {
		in.Deliveries[i].Terms.Fanout = true
	}
	return w.accept(in)[0].ID
}

var fanoutRows = []row{
	{"creating or cancelling a fan-out again does not change the stored record", func(w *world) {
		a := w.createFanout("a", "digest")
		w.advanceClock(time.Second)
		w.createFanout("a", "other")
		b := w.createFanout("b", "digest")
		a.CancelledAt, a.CancelledBy, a.CancelledWhy = w.clock.Now(), "ann", "typo"
		for _, by := range []string{"ann", "bob"} {
			wantEqual(w, "cancel", w.l.CancelFanout(w.ctx, tenant, a.ID, notifier.Cancellation{Reason: notifier.ReasonCaller, By: by, Why: "typo"}), nil)
			wantEqual(w, "cancel as another tenant", w.l.CancelFanout(w.ctx, "stranger", b.ID, notifier.Cancellation{Reason: notifier.ReasonCaller}), nil)
			w.advanceClock(time.Second)
		}
		recent, err := w.l.RecentFanouts(w.ctx, tenant, 10)
		wantEqual(w, "error", err, nil)
		wantEqual(w, "recent", recent, []fanout.Fanout{b, a})
		for owner, want := range map[string]*fanout.Fanout{tenant: &a, "stranger": nil} {
			got, err := w.l.Fanout(w.ctx, owner, a.ID)
			wantEqual(w, "error", err, nil)
			wantEqual(w, "fan-out of "+owner, got, want)
		}
	}},
	{"deliveries leased after their fan-out was cancelled are marked as cancelled", func(w *world) {
		a, b := w.createFanout("a", "digest"), w.createFanout("b", "digest")
		want := map[notifier.ID]notifier.Reason{w.addMember(a.ID, "before", 1): notifier.ReasonOperator}
		wantEqual(w, "cancel", w.l.CancelFanout(w.ctx, tenant, a.ID, notifier.Cancellation{Reason: notifier.ReasonOperator}), nil)
		want[w.addMember(a.ID, "after", 1)] = notifier.ReasonOperator
		want[w.addMember(b.ID, "before", 1)] = notifier.ReasonNone
		want[w.acceptPending(sendFirst).Notification] = notifier.ReasonNone
		got := map[notifier.ID]notifier.Reason{}
		for _, l := range w.lease(10, me) {
			if got[l.ID.Notification] = l.Cancelled; l.Cancelled != notifier.ReasonNone {
				w.complete(me, notifier.Completion{Hold: l.Hold(), State: notifier.StateCancelled, Reason: l.Cancelled})
				w.wantState(l.ID, notifier.StateCancelled, notifier.ReasonOperator, 0)
			}
		}
		wantEqual(w, "marks", got, want)
	}},
	{"a fan-out's counts and searches include only its own notifications", func(w *world) {
		f := w.createFanout("a", "digest")
		sent := w.addMember(f.ID, "ann", 1)
		w.complete(me, w.sentCompletion(w.leaseHold(me)))
		cancelled, pending := w.addMember(f.ID, "bob", 1), w.addMember(f.ID, "cy", 2)
		w.cancel(notifier.DeliveryID{Notification: cancelled}, notifier.DeliveryID{Notification: pending})
		w.addMember(w.createFanout("b", "digest").ID, "ann", 1)
		w.accept(w.newIntent(f.ID+"-report", sendFirst, 1))

		counts := map[notifier.State]int{}
		for after, more := "", true; more; more = after != "" {
			page, err := w.l.FanoutMembers(w.ctx, tenant, f.ID, after, 2)
			wantEqual(w, "error", err, nil)
			for _, state := range page.States {
				counts[state]++
			}
			after = page.Next
		}
		wantEqual(w, "counts", counts, map[notifier.State]int{notifier.StateSent: 1, notifier.StateCancelled: 1, notifier.StatePending: 1})
		for filter, want := range map[notifier.Filter][]notifier.ID{
			{Fanout: f.ID}:                            {pending, cancelled, sent},
			{Fanout: f.ID, Unfinished: true}:          {pending},
			{Fanout: f.ID, State: notifier.StateSent}: {sent},
		} {
			page, err := w.l.Search(w.ctx, notifier.Search{Tenant: tenant, Filter: filter, Limit: 10})
			wantEqual(w, "error", err, nil)
			wantEqual(w, "search", page.IDs, want)
		}
	}},
}
