package ledgertest

import (
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func (w *world) versionedIntent(key string, version int64) ledger.Intent {
	in := w.newIntent(key, sendFirst, 1)
	in.Entity, in.Version, in.Deliveries[0].Terms.Versioned = [32]byte{42}, version, true
	return in
}

func (w *world) wantAdmit(l ledger.Leased, want notifier.Reason) {
	w.Helper()
	for range 2 { // admission is idempotent
		if got, err := w.l.AdmitAll(w.ctx, []*notifier.Delivery{&l.Delivery}); err != nil || got[0] != want {
			w.Fatalf("admit %s: got %q, %v; want %q", l.Key, got, err, want)
		}
	}
}

// wantAllStaleExcept leases n deliveries and checks that all are stale except the one with the given idempotency key.
func (w *world) wantAllStaleExcept(n int, key string) {
	w.Helper()
	leased := w.lease(100, me)
	wantEqual(w, "leased", len(leased), n)
	for _, l := range leased {
		want := notifier.ReasonStale
		if l.Key == key {
			want = notifier.ReasonNone
		}
		w.wantAdmit(l, want)
	}
}

func (w *world) cancellationIntent(key string, version int64) ledger.Intent {
	in := w.versionedIntent(key, version)
	in.Deliveries[0].Address = notifier.Address{}
	in.Deliveries[0].Terms.Cancellation = true
	return in
}

// wantCancellation checks that a cancellation has ended in the given state, without an effect.
func (w *world) wantCancellation(s ledger.Stored, state notifier.State, reason notifier.Reason) {
	w.Helper()
	w.wantState(notifier.DeliveryID{Notification: s.ID}, state, reason, 0)
	wantEqual(w, "cancel", w.readNotification(s.ID).Cancel, true)
}

var entityRows = []row{
	{"a cancellation stops its own and lower versions, within and across batches", func(w *world) {
		w.accept(w.versionedIntent("a", 1))
		stored := w.accept(w.versionedIntent("b", 3), w.cancellationIntent("c", 3), w.versionedIntent("d", 3))
		w.accept(w.versionedIntent("e", 2), w.versionedIntent("f", 3))
		w.wantCancellation(stored[1], notifier.StateCancelled, notifier.ReasonCaller)
		w.wantAllStaleExcept(5, "")
	}},
	{"a cancellation stops an equal version from an earlier batch", func(w *world) {
		w.accept(w.versionedIntent("a", 1))
		w.wantCancellation(w.accept(w.cancellationIntent("b", 1))[0], notifier.StateCancelled, notifier.ReasonCaller)
		w.wantCancellation(w.accept(w.cancellationIntent("c", 1))[0], notifier.StateCancelled, notifier.ReasonCaller)
		w.wantAllStaleExcept(1, "")
	}},
	{"a cancellation leaves a higher version alone", func(w *world) {
		early := w.accept(w.cancellationIntent("a", 1))[0]
		w.accept(w.versionedIntent("b", 3))
		w.wantCancellation(early, notifier.StateCancelled, notifier.ReasonCaller)
		w.wantCancellation(w.accept(w.cancellationIntent("c", 2))[0], notifier.StateSuppressed, notifier.ReasonStale)
		w.wantAllStaleExcept(1, "b")
	}},
	{"a cancellation that reuses an idempotency key stops nothing", func(w *world) {
		w.accept(w.versionedIntent("a", 1))
		w.accept(w.cancellationIntent("a", 2))
		w.wantAllStaleExcept(1, "a")
	}},
	{"an entity lists its recent versions from the newest down", func(w *world) {
		var want []ledger.EntityVersion
		for v := int64(1); v <= 14; v += 2 {
			key := strconv.FormatInt(v, 10)
			stored := w.accept(w.versionedIntent(key+"+1", v+1), w.versionedIntent(key, v))
			want = slices.Insert(want, 0, ledger.EntityVersion{Version: v + 1, ID: stored[0].ID}, ledger.EntityVersion{Version: v, ID: stored[1].ID})
		}
		got, err := w.l.EntityVersions(w.ctx, []notifier.ID{want[0].ID, want[1].ID})
		w.noError(err)
		wantEqual(w, "entities", len(got), 1)
		wantEqual(w, "listed versions", len(got[0]), 11)
		wantEqual(w, "newest versions", got[0][:10], want[:10])
	}},
	{"a batch admits each delivery independently", func(w *world) {
		leaseVersion := func(entity byte, version int64, lanes ...notifier.Lane) (all []*notifier.Delivery) {
			in := w.versionedIntent(strconv.Itoa(int(entity))+"/"+strconv.FormatInt(version, 10), version)
			in.Entity[0], in.Lease = entity, ledger.FirstLease{Owner: me, Count: len(lanes)}
			in.Deliveries = slices.Repeat(in.Deliveries, len(lanes))
			for i := range lanes {
				in.Deliveries[i].Lane = lanes[i]
			}
			for _, l := range w.accept(in)[0].Leased {
				all = append(all, &l.Delivery)
			}
			return all
		}
		wantReasons := func(all []*notifier.Delivery, want ...notifier.Reason) {
			w.Helper()
			got, err := w.l.AdmitAll(w.ctx, all)
			w.noError(err)
			wantEqual(w, "reasons", got, want)
		}
		const admitted, stale, busy = notifier.ReasonNone, notifier.ReasonStale, notifier.ReasonEntityBusy
		first, second := leaseVersion(2, 1, lane, smsLane, lane), leaseVersion(1, 1, lane)
		wantReasons(slices.Concat(first, second), admitted, admitted, admitted, admitted)
		wantReasons(slices.Concat(leaseVersion(2, 2, lane, smsLane), first[:1], leaseVersion(1, 2, lane, smsLane)), busy, busy, stale, busy, admitted)
	}},
	{"the first of several equal highest versions is kept, within and across batches", func(w *world) {
		w.accept(w.versionedIntent("a", 1), w.versionedIntent("c", 3), w.versionedIntent("b", 3), w.versionedIntent("d", 2))
		w.accept(w.versionedIntent("e", 3))
		w.wantAllStaleExcept(5, "c")
	}},
	{"the highest of concurrent versions wins", func(w *world) {
		var accepts sync.WaitGroup
		for v := 1; v <= 5; v++ {
			in := []ledger.Intent{w.versionedIntent(strconv.Itoa(v), int64(v))}
			accepts.Go(func() {
				if _, err := w.l.Accept(w.ctx, in); err != nil {
					w.Error(err)
				}
			})
		}
		accepts.Wait()
		w.wantAllStaleExcept(5, "5")
	}},
	{"a request that reuses an idempotency key does not raise the entity's version", func(w *world) {
		w.accept(w.versionedIntent("a", 1))
		w.accept(w.versionedIntent("a", 9), w.versionedIntent("b", 2))
		w.wantAllStaleExcept(2, "b")
	}},
	{"an entity's version is remembered after its idempotency key expires", func(w *world) {
		w.accept(w.versionedIntent("a", 2))
		w.complete(me, w.sentCompletion(w.leaseID(me)))
		w.advanceClock(keepFor + 2*expiry)
		w.sweep(false)
		w.accept(w.versionedIntent("a", 2), w.versionedIntent("b", 1))
		w.wantAllStaleExcept(2, "")
	}},
	{"a newer version waits for an attempt in flight on its channel", func(w *world) {
		w.accept(w.versionedIntent("a", 1))
		w.wantAdmit(w.leaseOnlyDue(me), notifier.ReasonNone)
		w.advanceClock(leaseFor / 2)
		w.accept(w.versionedIntent("b", 2))
		newer := w.leaseOnlyDue(you)
		w.wantAdmit(newer, notifier.ReasonEntityBusy)
		bySMS := newer
		bySMS.Lane = smsLane
		w.wantAdmit(bySMS, notifier.ReasonNone)
		other := w.versionedIntent("other", 1)
		other.Entity[0]++
		w.accept(other)
		w.wantAdmit(w.leaseOnlyDue(you), notifier.ReasonNone)

		w.advanceClock(leaseFor / 2)
		w.wantAdmit(newer, notifier.ReasonEntityBusy) // an expired lease can still be renewed
		w.sweep(false)
		w.wantAdmit(newer, notifier.ReasonNone)
		w.wantAdmit(w.leaseOnlyDue(me), notifier.ReasonStale)
	}},
	{"an older version's permit blocks a newer version for at most one lease period", func(w *world) {
		in := w.versionedIntent("a", 1)
		in.Order, in.Deliveries[0].Order = claimFirst, claimFirst
		w.accept(in)
		older := w.leaseOnlyDue(me)
		w.wantAdmit(older, notifier.ReasonNone)
		w.advanceClock(leaseFor / 2)
		if granted, err := w.l.Permit(w.ctx, me, []ledger.Permit{{LeaseID: older.LeaseID(), For: 10 * leaseFor}}); err != nil || !granted[0] {
			w.Fatalf("permit: %v, %v", granted, err)
		}
		w.accept(w.versionedIntent("b", 2))
		newer := w.leaseOnlyDue(you)
		w.advanceClock(leaseFor/2 - time.Microsecond)
		w.wantAdmit(newer, notifier.ReasonEntityBusy)
		w.advanceClock(time.Microsecond)
		w.wantAdmit(newer, notifier.ReasonNone)
	}},
	{"the redrive of a superseded version is stale", func(w *world) {
		w.accept(w.versionedIntent("a", 1))
		h := w.leaseID(me)
		w.complete(me, rejectedCompletion(h, notifier.ReasonBadContent))
		w.accept(w.versionedIntent("b", 2))
		w.mustRedrive(h.ID)
		w.wantAllStaleExcept(2, "b")
	}},
}
