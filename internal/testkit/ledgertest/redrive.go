package ledgertest

import (
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// wantCapUnits checks the IDs of the sends that count against frequency caps since the given time.
func (w *world) wantCapUnits(since time.Time, want ...string) {
	w.Helper()
	var got []string
	for _, s := range w.listSpent(since) {
		got = append(got, s.Unit)
	}
	slices.Sort(got)
	wantEqual(w, "units", got, want)
}

func cappedCompletion(h ledger.LeaseID) ledger.Completion {
	return ledger.Completion{LeaseID: h, State: notifier.StateSuppressed, Reason: notifier.ReasonCapped}
}

var redriveRows = []row{
	{"redriving a dead delivery creates a new delivery with the same content", bothOrders(func(w *world, o notifier.Order) {
		old := w.acceptExhausted(string(o), o)
		w.accept(w.newIntent("next-"+string(o), o, 2)) // stored directly after the first notification's deliveries
		at := w.clock.Now()
		id := w.mustRedrive(old.ID)
		if want := (notifier.DeliveryID{Notification: old.ID.Notification, Ordinal: 1}); id != want {
			w.Fatalf("got %v, want the next ordinal, %v", id, want)
		}
		w.wantState(id, notifier.StatePending, notifier.ReasonDue, 0)
		var got ledger.Leased
		for _, l := range w.lease(10, me) {
			if l.ID == id {
				got = l
				continue
			}
			w.complete(me, cappedCompletion(l.LeaseID()))
		}
		want := old
		want.ID, want.RedriveOf, want.SendAt, want.LeasedAt = id, old.ID, at, at
		want.Fence, want.Tries, want.Maybe, want.Fails = 1, 0, 0, 0
		want.Terms.Redrives = min(got.Terms.Redrives, 1) // a ledger need not count them
		wantEqual(w, "the new delivery", got, want)
		if o == claimFirst && !w.permit(me, got.LeaseID()) {
			w.Fatal("the permit was refused")
		}
		w.complete(me, w.sentCompletion(got.LeaseID()))
		n := w.readNotification(id.Notification)
		wantEqual(w, "counts", n.Counts, map[notifier.State]int{notifier.StateDead: 1, notifier.StateSent: 1})
		if n.State != notifier.StateSent || n.Deliveries[1].RedriveOf != old.ID || n.Deliveries[0].RedriveOf != (notifier.DeliveryID{}) {
			w.Errorf("got %s, %+v; want sent, and the new delivery to name the old one", n.State, n.Deliveries)
		}
		wantEqual(w, "acts", n.Deliveries[0].Acts, []notifier.ActView{newActView(at, notifier.ActRedrive, "fixed")})
	})},
	{"repeating a redrive returns the existing copy, even if that was cancelled", func(w *world) {
		old := w.acceptExhausted("k", sendFirst)
		id := w.mustRedrive(old.ID)
		for range 2 {
			if got, err := w.redrive(old.ID); err != nil || !got.Already || got.ID != id {
				w.Errorf("got %+v, %v; want %v, made before", got, err, id)
			}
			w.cancel(id)
		}
		if n := len(w.readNotification(id.Notification).Deliveries); n != 2 {
			w.Errorf("got %d deliveries, want 2", n)
		}
	}},
	{"two concurrent redrives create one delivery", bothOrders(func(w *world, o notifier.Order) {
		old := w.acceptExhausted(string(o), o)
		got, errs := runTwiceConcurrently(func() (ledger.Redriven, error) { return w.redrive(old.ID) })
		if errs[0] != nil || errs[1] != nil || got[0].ID != got[1].ID || got[0].Already == got[1].Already {
			w.Errorf("got %+v, %v; want one delivery, made once", got, errs)
		}
		l := w.leaseOnlyDue(me)
		w.complete(me, cappedCompletion(l.LeaseID()))
	})},
	{"a delivery created by a redrive can be redriven", func(w *world) {
		in := w.newIntent("k", sendFirst, 2)
		w.accept(in)
		for range 3 {
			for _, l := range w.lease(10, me) {
				w.returnLease(me, lostResponseReturn(l.LeaseID()))
			}
			w.advanceClock(time.Minute)
		}
		first := notifier.DeliveryID{Notification: w.readByKey("k").ID, Ordinal: 1}
		w.wantState(first, notifier.StateUnknown, notifier.ReasonUnknownsUsed, maxUnknown)
		second := w.mustRedrive(first)
		for range maxUnknown {
			l := w.leaseOnlyDue(me)
			w.returnLease(me, lostResponseReturn(l.LeaseID()))
			w.advanceClock(time.Minute)
		}
		third := w.mustRedrive(second)
		got := w.readNotification(first.Notification).Deliveries
		if len(got) != 4 || got[2].RedriveOf != first || got[3].RedriveOf != second || third.Ordinal != 3 {
			w.Errorf("got %+v, want the third to repeat the second, and that the first", got)
		}
		l := w.leaseOnlyDue(me)
		if l.EffectKey != in.Deliveries[1].EffectKey || l.RedriveOf != second {
			w.Errorf("got the effect key %s of %v, want that of the first delivery", l.EffectKey, l.RedriveOf)
		}
		w.complete(me, w.sentCompletion(l.LeaseID()))
		if _, _, err := w.l.Delivery(w.ctx, third); err != nil {
			w.Errorf("read it by its id: %v", err)
		}
	}},
	{"an unknown claim_first delivery can be redriven only after it is resolved as not sent", func(w *world) {
		l := w.acceptAndExpirePermit()
		w.advanceClock(30 * time.Minute)
		_, err := w.redrive(l.ID)
		w.wantConflict("without a word", err, "never sends twice")
		if _, err := w.tryResolve(tenant, notifier.Resolution{ID: l.ID, Force: true}); err != nil {
			w.Fatal(err)
		}
		w.mustRedrive(l.ID)
		if d := w.leaseOnlyDue(me); !w.permit(me, d.LeaseID()) {
			w.Error("the permit was refused")
		}
	}},
	{"pending and sent deliveries cannot be redriven", func(w *world) {
		id := w.acceptPending(sendFirst)
		_, err := w.redrive(id)
		w.wantConflict("pending", err, "not ended")
		l := w.leaseOnlyDue(me)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		_, err = w.redrive(id)
		w.wantConflict("sent", err, "dead or unknown")
	}},
	{"redriving an expired delivery requires a new expiry", bothOrders(func(w *world, o notifier.Order) {
		id := notifier.DeliveryID{Notification: w.accept(w.newIntent(string(o), o, 1))[0].ID}
		w.advanceClock(expiry)
		w.expire()
		_, err := w.redrive(id)
		w.wantConflict("without a new expiry", err, "has expired")
		if _, err := w.tryRedrive(tenant, notifier.Redrive{ID: id, ExpiresAt: w.clock.Now().Add(time.Hour)}); err != nil {
			w.Fatal(err)
		}
		l := w.leaseOnlyDue(me)
		w.complete(me, cappedCompletion(l.LeaseID()))
	})},
	{"redriving a rejected claim_first delivery requires proof of not sending or a resolution", bothOrders(func(w *world, o notifier.Order) {
		for _, tc := range []struct {
			reason          notifier.Reason
			bounced, proven bool
		}{{notifier.ReasonBadContent, false, true}, {refusedBy, false, false}, {notifier.ReasonInvalidAddress, true, false}} {
			w.accept(w.newIntent(string(o)+string(tc.reason), o, 1))
			l := w.leaseOnlyDue(me)
			if o == claimFirst {
				w.permit(me, l.LeaseID())
			}
			end := w.sentCompletion(l.LeaseID())
			if tc.bounced {
				w.storeReceipt(newReceipt(l.ID, end.Attempt.ProviderID, rejected, tc.reason))
			} else {
				end.State, end.Reason, end.Attempt.Outcome = rejected, tc.reason, notifier.OutcomeRejected
			}
			w.complete(me, end)
			allowed := o == sendFirst || tc.proven
			if d := w.deliveryState(l.ID); d.Redrivable(o) != allowed {
				w.Errorf("%s: Redrivable is %v, want %v", tc.reason, !allowed, allowed)
			}
			if !allowed {
				_, err := w.redrive(l.ID)
				w.wantConflict("without a resolution", err, "never sends twice")
				_, err = w.resolve(l.ID, true)
				w.wantConflict("resolved as sent", err, "is known")
				if _, err := w.resolve(l.ID, false); err != nil {
					w.Fatal(err)
				}
			}
			w.cancel(w.mustRedrive(l.ID))
		}
		w.wantNoUnknownsOrBacklog()
	})},
	{"a dead delivery with a receipt cannot be redriven", func(w *world) {
		old := w.acceptExhausted("k", sendFirst)
		w.storeReceipt(newReceipt(old.ID, "p-1", delivered, noReason))
		_, err := w.redrive(old.ID)
		w.wantConflict("delivered", err, "become known")
	}},
	{"a redrive after the notification's expiry requires a new expiry in the future", func(w *world) {
		old := w.acceptExhausted("k", sendFirst)
		w.advanceClock(expiry)
		_, err := w.redrive(old.ID)
		w.wantConflict("expired", err, "has expired")
		r := notifier.Redrive{ID: old.ID, ExpiresAt: w.clock.Now()}
		var e *notifier.Error
		if _, err := w.tryRedrive(tenant, r); !errors.As(err, &e) || e.Code != notifier.CodeInvalid || e.Field != "expires_at" {
			w.Errorf("an expiry that is over: got %v, want it refused", err)
		}
		r.ExpiresAt = w.clock.Now().Add(time.Minute)
		for _, dry := range []bool{true, false} {
			r.DryRun = dry
			if got, err := w.tryRedrive(tenant, r); err != nil || (got.ID == notifier.DeliveryID{}) != dry {
				w.Errorf("dry run %v: got %+v, %v", dry, got, err)
			}
		}
		if l := w.leaseOnlyDue(me); !l.ExpiresAt.Equal(r.ExpiresAt) {
			w.Errorf("got the expiry %v, want %v", l.ExpiresAt, r.ExpiresAt)
		}
		w.advanceClock(time.Minute + leaseFor)
		w.sweep(false)
		if got := w.expire(); len(got) != 1 || got[0].RedriveOf != old.ID || got[0].Type != "order_shipped" {
			w.Errorf("got %+v, want it expired", got)
		}
	}},
	{"a delivery whose content was deleted cannot be redriven", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		in.Deliveries[0].Content = json.RawMessage(nil)
		in.Deliveries[0].Terms.Retry.MaxUnknown = 1
		w.accept(in)
		l := w.leaseOnlyDue(me)
		w.returnLease(me, lostResponseReturn(l.LeaseID()))
		_, err := w.redrive(l.ID)
		w.wantConflict("no content", err, "content has been removed")
	}},
	{"a redrive counts against frequency caps again", func(w *world) {
		l := w.acceptLeased(sendFirst)
		since := w.clock.Now()
		for range maxUnknown {
			w.returnLease(me, lostResponseReturn(l.LeaseID()))
			w.advanceClock(time.Minute)
			if got := w.lease(1, me); len(got) == 1 {
				l = got[0]
			}
		}
		w.advanceClock(time.Second)
		unit := func(n int) string { return notifier.CapUnit(l.ID.Notification, lane.Channel, n) }
		w.mustRedrive(l.ID)
		again := w.leaseOnlyDue(me)
		w.complete(me, w.sentCompletion(again.LeaseID()))
		w.wantCapUnits(since, unit(1), again.CapUnit(1), unit(2))
		if again.CapUnit(1) == unit(1) {
			w.Errorf("the unit of a new delivery is %s, which the first has taken", unit(1))
		}
	}},
	{"a receipt applies only to the original or the redrive that it names", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		in.Deliveries[0].Terms.Retry.MaxUnknown = 1
		w.accept(in)
		l := w.leaseOnlyDue(me)
		w.returnLease(me, lostResponseReturn(l.LeaseID()))
		id := w.mustRedrive(l.ID)
		again := w.leaseOnlyDue(me)
		w.complete(me, w.sentCompletion(again.LeaseID()))
		w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonUnknownsUsed, 1)
		w.storeReceipt(newReceipt(id, "p-1", delivered, noReason))
		w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonUnknownsUsed, 1)
		w.wantState(id, delivered, noReason, 1)
		w.storeReceipt(newReceipt(l.ID, "p-0", rejected, refusedBy))
		w.wantState(l.ID, rejected, refusedBy, 1)
		w.wantState(id, delivered, noReason, 1)
		r := newReceipt(id, "p-2", delivered, noReason)
		if err := w.l.KeepReceipt(w.ctx, r); err != nil {
			w.Fatal(err)
		}
		found, _ := w.keptReceipts()
		wantEqual(w, "found", found, []notifier.Receipt{r})
	}},
	{"a redrive is found by the idempotency key, and can be swept and cancelled", func(w *world) {
		old := w.acceptExhausted("k", sendFirst)
		id := w.mustRedrive(old.ID)
		if n := w.readByKey("k"); len(n.Deliveries) != 2 || n.State != notifier.StatePending {
			w.Errorf("got %+v, want both deliveries, and pending", n)
		}
		w.leaseOnlyDue(me)
		w.advanceClock(leaseFor)
		if got := w.sweep(false); len(got) != 1 || got[0].ID != id || got[0].RedriveOf != old.ID || got[0].EffectKey != old.EffectKey {
			w.Errorf("got %+v, want the lease of %v swept", got, id)
		}
		if got := w.cancel(id); len(got) != 1 || got[0].State != notifier.StateCancelled {
			w.Errorf("got %+v, want it cancelled", got)
		}
	}},
}

func (w *world) readByKey(key string) *notifier.Notification {
	w.Helper()
	n, err := w.l.ByKey(w.ctx, tenant, key)
	if err != nil {
		w.Fatalf("read by key: %v", err)
	}
	return n
}
