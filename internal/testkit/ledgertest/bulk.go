package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func (w *world) noError(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) redriveMany(ids ...notifier.DeliveryID) []action.Result {
	w.Helper()
	got, err := w.l.RedriveMany(w.ctx, tenant, ids, notifier.Redrive{By: "ann", ExpiresAt: w.clock.Now().Add(time.Hour)})
	w.noError(err)
	return got
}

var bulkRows = []row{
	{"a suppression import stores each address once", func(w *world) {
		var list []notifier.Suppression
		for _, address := range []string{"ann@example.com", "bob@example.com", "ann@EXAMPLE.com"} {
			list = append(list, notifier.Suppression{Tenant: tenant, Address: notifier.Address{Value: address}, Cause: notifier.CauseInvalidAddress})
		}
		for _, batch := range [][]notifier.Suppression{nil, list, list} {
			w.noError(w.l.SuppressMany(w.ctx, batch))
		}
		got, err := w.l.Suppressions(w.ctx, notifier.SuppressionFilter{Tenant: tenant, Limit: 9})
		w.noError(err)
		wantEqual(w, "suppressions", len(got), 2)
	}},
	{"a bulk cancel reports each cancelled delivery once", func(w *world) {
		id := w.accept(w.newIntent("k", sendFirst, 3))[0].ID
		leased, due := w.lease(2, me), notifier.DeliveryID{Notification: id, Ordinal: 2}
		w.returnLease(me, ledger.Return{LeaseID: leased[0].LeaseID(), Reason: notifier.ReasonBackoff, After: time.Minute, Maybe: true})
		ids := []notifier.DeliveryID{due, leased[1].ID, {Notification: id, Ordinal: 9}, leased[0].ID, due}
		got, err := w.l.CancelMany(w.ctx, tenant, ids, notifier.Cancellation{Reason: notifier.ReasonCaller, By: "ann"})
		w.noError(err)
		wantEqual(w, "results", got, []action.Cancelled{
			{Cancelled: ledger.Cancelled{ID: due, State: notifier.StateCancelled}, Ended: true},
			{Cancelled: ledger.Cancelled{ID: leased[1].ID, State: notifier.StateSending, TooLate: true}},
			{Cancelled: ledger.Cancelled{ID: leased[0].ID, State: notifier.StateCancelled}, Ended: true, Maybe: 1},
			{Cancelled: ledger.Cancelled{ID: due, State: notifier.StateCancelled}},
		})
	}},
	{"one bulk action handles sibling, duplicate and ineligible deliveries from two days", func(w *world) {
		var ids []notifier.DeliveryID
		for _, key := range []string{"a", "b"} {
			w.accept(w.newIntent(key, claimFirst, 2))
			for _, l := range w.lease(2, me) {
				w.permit(me, l.LeaseID())
				w.complete(me, rejectedCompletion(l.LeaseID(), notifier.ReasonRefused))
				ids = append(ids, l.ID)
			}
			w.advanceClock(24 * time.Hour)
		}
		resolved, err := w.l.ResolveMany(w.ctx, tenant, []notifier.DeliveryID{ids[0], ids[1], ids[2], ids[0]}, notifier.Resolution{By: "ann"})
		w.noError(err)
		wantEqual(w, "resolutions", resolved, []action.Result{3: {Redriven: ledger.Redriven{Already: true}}})
		got := w.redriveMany(append(ids, ids[1], notifier.DeliveryID{})...)
		wantEqual(w, "ordinals", []uint16{got[0].ID.Ordinal, got[1].ID.Ordinal, got[2].ID.Ordinal}, []uint16{2, 3, 2})
		w.wantConflict("unresolved", got[3].Err, "first resolve")
		wantEqual(w, "duplicate", got[4].Redriven, ledger.Redriven{ID: got[1].ID, Already: true})
		wantEqual(w, "not found", isNotFound(got[5].Err), true)
		leased := w.lease(9, me)
		wantEqual(w, "leases", len(leased), 3)
		wantEqual(w, "lane", got[0].Lane, leased[0].Lane)
	}},
	{"a bulk redrive under claim_first redrives only one hop of a route", func(w *world) {
		id := w.accept(w.routedIntent(claimFirst, 1, 2))[0].ID
		for range 2 {
			w.complete(me, rejectedCompletion(w.leaseAndPermit(), notifier.ReasonBadContent))
			w.advanceRoute(id, nil)
		}
		got := w.redriveMany(notifier.DeliveryID{Notification: id}, notifier.DeliveryID{Notification: id, Ordinal: 1})
		w.noError(got[0].Err)
		wantEqual(w, "second hop", got[1].Already, true)
		w.wantRoute(id, "rejected/bad_content", "rejected/bad_content", hopDue, hopWaiting)
	}},
}
