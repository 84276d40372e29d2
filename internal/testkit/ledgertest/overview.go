package ledgertest

import (
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func (w *world) wantUnresolvedGroups(want ...ledger.UnresolvedGroup) {
	w.Helper()
	got, err := w.l.Unresolved(w.ctx, tenant)
	if err != nil {
		w.Fatalf("unresolved: %v", err)
	}
	wantEqual(w, "unresolved", got, want)
}

func (w *world) acceptAndComplete(key string, s notifier.State, r notifier.Reason) ledger.Leased {
	w.Helper()
	in := w.newIntent(key, sendFirst, 1)
	in.Lease = ledger.FirstLease{Owner: me, Count: 1}
	l := w.accept(in)[0].Leased[0]
	w.complete(me, ledger.Completion{LeaseID: l.LeaseID(), State: s, Reason: r})
	return l
}

// unresolvedGroup returns the expected group of n deliveries that ended in the hour of oldest.
func unresolvedGroup(s notifier.State, r notifier.Reason, oldest time.Time, n int64) ledger.UnresolvedGroup {
	return ledger.UnresolvedGroup{Type: "order_shipped", Channel: lane.Channel, Account: lane.Account, State: s, Reason: r,
		Hour: oldest.Truncate(time.Hour), Count: n, Oldest: oldest}
}

var unresolvedRows = []row{
	{"a dead delivery resolved as not sent no longer needs attention and can still be redriven", func(w *world) {
		dead := w.acceptAndComplete("k", notifier.StateDead, notifier.ReasonAttemptsUsed)
		if _, err := w.resolve(dead.ID, true); err == nil {
			w.Error("a dead delivery was resolved as sent")
		}
		if _, err := w.resolve(dead.ID, false); err != nil {
			w.Fatal(err)
		}
		w.wantUnresolvedGroups()
		w.mustRedrive(dead.ID)
	}},
	{"unknown and dead deliveries are grouped by hour and reason", func(w *world) {
		at := w.clock.Now()
		for i := range 3 {
			w.acceptAndComplete("t"+strconv.Itoa(i), notifier.StateUnknown, notifier.ReasonTimeOut)
			w.advanceClock(time.Second)
		}
		dead := w.clock.Now()
		w.acceptAndComplete("d", notifier.StateDead, notifier.ReasonAttemptsUsed)
		w.acceptAndComplete("s", notifier.StateSent, notifier.ReasonNone)
		w.acceptAndComplete("r", notifier.StateRejected, notifier.ReasonRefused)
		w.acceptPending(sendFirst)
		other := w.newIntent("other", sendFirst, 1)
		other.Tenant, other.Lease = "other", ledger.FirstLease{Owner: me, Count: 1}
		l := w.accept(other)[0].Leased[0]
		w.complete(me, ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateDead})
		w.advanceClock(time.Hour)
		later := w.clock.Now()
		w.acceptAndComplete("l", notifier.StateUnknown, notifier.ReasonTimeOut)
		w.wantUnresolvedGroups(unresolvedGroup(notifier.StateUnknown, notifier.ReasonTimeOut, later, 1),
			unresolvedGroup(notifier.StateUnknown, notifier.ReasonTimeOut, at, 3), unresolvedGroup(notifier.StateDead, notifier.ReasonAttemptsUsed, dead, 1))
	}},
	{"resolved deliveries do not need attention", func(w *world) {
		unknown := func(key string) ledger.Leased {
			return w.acceptAndComplete(key, notifier.StateUnknown, notifier.ReasonTimeOut)
		}
		open, at := unknown("open"), w.clock.Now()
		received, late, found, missing := unknown("received"), unknown("late"), unknown("found"), unknown("missing")
		sent, not, again := unknown("sent"), unknown("not"), unknown("again")
		w.wantUnresolvedGroups(unresolvedGroup(notifier.StateUnknown, notifier.ReasonTimeOut, at, 8))

		w.storeReceipt(newReceipt(received.ID, "p-1", delivered, noReason))
		w.storeEvidence(me, lateSentEvidence(&late, w.clock.Now()))
		w.storeEvidence(me, lookupEvidence(&found, ledger.EvidenceLookup, notifier.OutcomeSent))
		w.storeEvidence(me, lookupEvidence(&missing, ledger.EvidenceLookupNone, notifier.OutcomeUnknown)) // leaves the outcome unknown
		w.advanceClock(ledger.ResolveAfter)
		for id, sent := range map[notifier.DeliveryID]bool{sent.ID: true, not.ID: false} {
			if _, err := w.resolve(id, sent); err != nil {
				w.Fatal(err)
			}
		}
		w.wantUnresolvedGroups(unresolvedGroup(notifier.StateUnknown, notifier.ReasonTimeOut, at, 3))
		if _, err := w.tryRedrive(tenant, notifier.Redrive{ID: again.ID, ExpiresAt: w.clock.Now().Add(time.Hour)}); err != nil {
			w.Fatal(err)
		}
		w.wantUnresolvedGroups(unresolvedGroup(notifier.StateUnknown, notifier.ReasonTimeOut, at, 2))
		w.storeReceipt(newReceipt(open.ID, "p-1", rejected, refusedBy))
		w.wantUnresolvedGroups(unresolvedGroup(notifier.StateUnknown, notifier.ReasonTimeOut, at, 1))
	}},
	{"a dead delivery needs attention until it is redriven", func(w *world) {
		at := w.clock.Now()
		old := w.acceptAndComplete("k", notifier.StateDead, notifier.ReasonAttemptsUsed)
		w.wantUnresolvedGroups(unresolvedGroup(notifier.StateDead, notifier.ReasonAttemptsUsed, at, 1))
		w.mustRedrive(old.ID)
		w.wantUnresolvedGroups()
		w.advanceClock(time.Minute)
		w.complete(me, ledger.Completion{LeaseID: w.leaseID(me), State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed})
		w.wantUnresolvedGroups(unresolvedGroup(notifier.StateDead, notifier.ReasonAttemptsUsed, at.Add(time.Minute), 1))
	}},
}

var contentRows = []row{
	{"LookupMiss has the time of a provider lookup that found nothing", func(w *world) {
		l := w.acceptAndExpirePermitWithRule(notifier.UnknownLookup)
		w.storeEvidence(me, lookupEvidence(&l, ledger.EvidenceLookupNone, notifier.OutcomeUnknown))
		if miss := w.deliveryState(l.ID).LookupMiss; miss == nil || miss.FinishedAt == nil {
			w.Errorf("got LookupMiss %+v, want the time of the lookup", miss)
		}
	}},
	{"a stored delivery has its address and effect key", func(w *world) {
		in := w.newIntent("k", sendFirst, 2)
		got, err := w.l.StoredDelivery(w.ctx, tenant, notifier.DeliveryID{Notification: w.accept(in)[0].ID, Ordinal: 1})
		if err != nil {
			w.Fatal(err)
		}
		wantEqual(w, "address", got.Address, in.Deliveries[1].Address)
		wantEqual(w, "effect key", got.EffectKey, in.Deliveries[1].EffectKey)
	}},
	{"content is available before and after sending, and for redrives", func(w *world) {
		in := w.newIntent("k", sendFirst, 2)
		in.Deliveries[1].Content = notifier.Content(`{"title":"Another"}`)
		id := notifier.DeliveryID{Notification: w.accept(in)[0].ID}
		want := func(ordinal uint16, content notifier.Content) {
			w.Helper()
			got, err := store.New(w.l).Content(w.ctx, tenant, notifier.DeliveryID{Notification: id.Notification, Ordinal: ordinal})
			if err != nil || string(got) != string(content) {
				w.Errorf("content of %d: got %s, %v; want %s", ordinal, got, err, content)
			}
		}
		want(0, in.Deliveries[0].Content)
		want(1, in.Deliveries[1].Content)
		for _, l := range w.lease(2, me) {
			w.complete(me, ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed})
		}
		want(1, in.Deliveries[1].Content)
		id.Ordinal = 1
		want(w.mustRedrive(id).Ordinal, in.Deliveries[1].Content)
	}},
	{"the content of another tenant's or a nonexistent delivery is not found", func(w *world) {
		id := w.acceptPending(sendFirst)
		for _, c := range []struct {
			tenant string
			id     notifier.DeliveryID
		}{{"other", id}, {invalidText, id}, {tenant, notifier.DeliveryID{Notification: id.Notification, Ordinal: 1}}, {tenant, notifier.DeliveryID{Notification: notifier.ID{1}}}} {
			if got, err := store.New(w.l).Content(w.ctx, c.tenant, c.id); !isNotFound(err) {
				w.Errorf("%v of %q: got %s, %v; want it not found", c.id, c.tenant, got, err)
			}
		}
	}},
}
