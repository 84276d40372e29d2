package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func (w *world) pauseAfterRestore() notifier.Pause {
	w.Helper()
	return w.pause(notifier.Pause{Order: claimFirst, Cause: notifier.PauseRewound})
}

// recordLostSends resolves deliveries of a notification as sent, in one commit.
func (w *world) recordLostSends(id notifier.ID, ordinals ...uint16) []action.Result {
	w.Helper()
	var ids []notifier.DeliveryID
	for _, ordinal := range ordinals {
		ids = append(ids, notifier.DeliveryID{Notification: id, Ordinal: ordinal})
	}
	r := notifier.Resolution{Sent: true, Force: true, By: "ann", Why: "looked"}
	results, err := w.l.ResolveMany(w.ctx, tenant, ids, r)
	if err != nil {
		w.Fatalf("resolve: %v", err)
	}
	return results
}

var lostSendRows = []row{
	{"a waiting delivery ends as sent, and the notification's other delivery still waits", func(w *world) {
		w.pauseAfterRestore()
		id := w.accept(w.newIntent("k", claimFirst, 2))[0].ID
		for _, again := range []bool{false, true} {
			wantEqual(w, "already", w.recordLostSends(id, 0)[0].Already, again)
		}
		w.wantRoute(id, "sent", hopDue)
		d := w.readNotification(id).Deliveries[0]
		wantEqual(w, "possible effects", d.PossibleEffects, 1)
		wantEqual(w, "reason of the attempt", d.Attempts[0].Reason, notifier.ReasonLedgerRewound)
		wantEqual(w, "acts", d.Acts, []notifier.ActView{newActView(w.clock.Now(), notifier.ActSent, "looked")})
	}},
	{"a delivery that is newer than the pause ends only if the pause holds it", func(w *world) {
		w.pauseAfterRestore()
		w.advanceClockAndRoutes(time.Second)
		held := w.accept(w.newIntent("held", claimFirst, 1))[0].ID
		w.recordLostSends(held, 0)
		w.wantRoute(held, "sent")
		notHeld := w.accept(w.newIntent("not held", sendFirst, 1))[0].ID
		w.wantConflict("resolve", w.recordLostSends(notHeld, 0)[0].Err, "not ended")
		w.wantRoute(notHeld, hopDue)
	}},
	{"an earlier attempt keeps its record", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.returnLease(me, ledger.Return{LeaseID: l.LeaseID(), Reason: notifier.ReasonBackoff, After: time.Minute, Try: true, Maybe: true, Record: true})
		w.pauseAfterRestore()
		w.recordLostSends(l.ID.Notification, 0)
		w.wantState(l.ID, notifier.StateSent, notifier.ReasonNone, 2)
	}},
	{"a worker that has leased the delivery gets no permit", func(w *world) {
		l := w.acceptLeased(claimFirst)
		w.pauseAfterRestore()
		w.recordLostSends(l.ID.Notification, 0)
		wantEqual(w, "permit", w.permit(me, l.LeaseID()), false)
		w.wantState(l.ID, notifier.StateSent, notifier.ReasonNone, 1)
	}},
	{"a delivery in flight cannot be resolved", func(w *world) {
		l := w.acceptPermitted()
		w.pauseAfterRestore()
		w.wantConflict("resolve", w.recordLostSends(l.ID.Notification, 0)[0].Err, "not ended")
	}},
	{"only the tenant's forced resolution as sent ends a delivery, and only during the restore's pause", func(w *world) {
		pause := w.pauseAfterRestore()
		id := w.acceptPending(claimFirst)
		resolve := func(tenant string, r notifier.Resolution) error {
			r.ID = id
			_, err := w.tryResolve(tenant, r)
			return err
		}
		w.wantConflict("without force", resolve(tenant, notifier.Resolution{Sent: true}), "not ended")
		w.wantConflict("as not sent", resolve(tenant, notifier.Resolution{Force: true}), "not ended")
		wantEqual(w, "another tenant", store.ErrorCode(resolve("another", notifier.Resolution{Sent: true, Force: true})), notifier.CodeNotFound)
		wantEqual(w, "dry run", resolve(tenant, notifier.Resolution{Sent: true, Force: true, DryRun: true}), nil)
		w.resume(pause.ID)
		w.pause(notifier.Pause{Tenant: tenant})
		w.wantConflict("during an operator's pause", w.recordLostSends(id.Notification, 0)[0].Err, "not ended")
		w.wantRoute(id.Notification, hopDue)
	}},
	{"no fallback follows a first hop that arrived", func(w *world) {
		id := w.accept(w.routedIntent(sendFirst, 1, 2))[0].ID
		w.pauseAfterRestore()
		wantEqual(w, "ended deliveries", len(w.recordLostSends(id, 0)[0].Ended), 2)
		w.wantRoute(id, "sent", hopGaveUp)
		wantEqual(w, "routes to close", w.advanceClockAndRoutes(time.Second), 1)
	}},
	{"a fallback that arrived ends the other hops, and starts its other addresses", func(w *world) {
		w.pauseAfterRestore()
		id := w.accept(w.routedIntent(claimFirst, 1, 2, 2, 2, 3))[0].ID
		w.recordLostSends(id, 1, 2)
		w.wantRoute(id, hopGaveUp, "sent", "sent", hopDue, hopGaveUp)
		w.advanceClockAndRoutes(time.Minute)
		wantEqual(w, "leased delivery", w.leaseOnlyDue(me).ID.Ordinal, 3)
	}},
}
