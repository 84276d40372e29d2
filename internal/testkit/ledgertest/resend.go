package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// resendIntent returns a resend of a delivery.
func (w *world) resendIntent(of notifier.DeliveryID) ledger.Intent {
	w.advanceClock(time.Second)
	in := w.newIntent(reach.ResendKey(of, "ticket"), sendFirst, 1)
	in.Resend = &notifier.ResendView{ResendOf: of, By: "sam", Why: "private"}
	return in
}

// acceptBounced stores an intent whose delivery has an invalid address.
func (w *world) acceptBounced(in ledger.Intent) notifier.DeliveryID {
	w.accept(in)
	h := w.leaseID(me)
	w.complete(me, rejectedCompletion(h, notifier.ReasonInvalidAddress))
	return h.ID
}

func (w *world) wantLinked(original, resend notifier.DeliveryID, why string) {
	w.Helper()
	at := w.readNotification(resend.Notification).AcceptedAt
	wantEqual(w, "the original's links", w.deliveryState(original).Resends, []notifier.ResendView{{At: at, ResentAs: resend, By: "sam", Why: why}})
	wantEqual(w, "the resend's links", w.deliveryState(resend).Resends, []notifier.ResendView{{At: at, ResendOf: original, By: "sam", Why: why}})
}

var resendRows = []row{
	{"a resend is linked once, and erasure removes its why", func(w *world) {
		original := w.acceptBounced(w.newIntent("k", sendFirst, 1))
		resend := w.acceptBounced(w.resendIntent(original))
		w.accept(w.resendIntent(original), w.newIntent("other", sendFirst, 1))
		w.wantLinked(original, resend, "private")
		w.wantState(original, notifier.StateRejected, notifier.ReasonInvalidAddress, 0)
		wantEqual(w, "attempts", len(w.deliveryState(original).Attempts), 1)
		w.erase(original.Notification, resend.Notification)
		w.wantLinked(original, resend, "")
	}},
	{"a resend that follows an erasure stores no why", func(w *world) {
		original := w.acceptBounced(w.newIntent("k", sendFirst, 1))
		w.erase(original.Notification)
		w.wantLinked(original, w.acceptBounced(w.resendIntent(original)), "")
	}},
	{"a failed resend needs attention instead of its original", func(w *world) {
		open := notifier.Filter{State: notifier.StateRejected, Unreached: true, Unhandled: true}
		original := w.acceptBounced(w.newIntent("k", sendFirst, 1))
		in := w.resendIntent(original)
		w.wantFound(open, original.Notification)
		w.wantFound(open, w.acceptBounced(in).Notification)
	}},
	{"a resent delivery is redriven only by its ID", func(w *world) {
		original := w.acceptBounced(w.newIntent("k", sendFirst, 1))
		w.accept(w.resendIntent(original))
		for _, bulk := range []bool{true, false} {
			_, err := w.tryRedrive(tenant, notifier.Redrive{ID: original, Bulk: bulk})
			wantEqual(w, "rejected", err != nil, bulk)
		}
	}},
	{"a redrive requires its revision", func(w *world) {
		original := w.acceptBounced(w.newIntent("k", sendFirst, 1))
		w.accept(w.resendIntent(original))
		_, err := w.tryRedrive(tenant, notifier.Redrive{ID: original, IfRevision: new(0)})
		w.wantConflict("after a resend", err, "in the meantime")
		w.cancel(original)
		current := reach.Revision(w.readNotification(original.Notification).Deliveries)
		_, err = w.tryRedrive(tenant, notifier.Redrive{ID: original, IfRevision: &current})
		w.noError(err)
	}},
	{"an outdated resend stores nothing, and spares the rest of its batch", func(w *world) {
		original := w.acceptBounced(w.newIntent("k", sendFirst, 1))
		w.mustRedrive(original)
		in := w.resendIntent(original)
		in.ResendIfRevision = new(0)
		got := w.accept(w.newIntent("a", sendFirst, 1), in, in, w.newIntent("z", sendFirst, 1))
		for i, outdated := range []bool{false, true, true, false} {
			wantEqual(w, "outdated, without an ID", []bool{got[i].Outdated, got[i].ID.IsZero()}, []bool{outdated, outdated})
		}
		wantEqual(w, "resends", len(w.deliveryState(original).Resends), 0)

		in.ResendIfRevision = new(1)
		w.wantLinked(original, notifier.DeliveryID{Notification: w.accept(in)[0].ID}, "private")
		wantEqual(w, "a retry is a replay", w.accept(in)[0].Replayed, true)
	}},
	{"events have the key at the root of a chain, within the tenant", withFeed(func(w *feedWorld) {
		original := w.acceptBounced(w.newIntent("k", sendFirst, 1))
		w.publishAll()
		first := w.acceptBounced(w.resendIntent(original))
		w.publishAll()
		w.acceptBounced(w.resendIntent(first))
		w.publishAll()
		in := w.newIntent("secret", sendFirst, 1)
		in.Tenant = "bank"
		foreign := w.acceptBounced(in)
		w.acceptBounced(w.newIntent(reach.ResendKey(foreign, "forged"), sendFirst, 1))
		var got []notifier.Event
		for _, e := range w.readEvents("", 100).Events {
			got = append(got, notifier.Event{ResendOf: e.ResendOf, OriginalKey: e.OriginalKey})
		}
		wantEqual(w.world, "events", got, []notifier.Event{{}, {ResendOf: original, OriginalKey: "k"}, {ResendOf: first, OriginalKey: "k"}, {ResendOf: foreign}})
	})},
}
