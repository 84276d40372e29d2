package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// awaitingIntent returns a send_first route whose first hop awaits a receipt.
func (w *world) awaitingIntent(hops ...int) ledger.Intent {
	in := w.routedIntent(sendFirst, hops...)
	for i := range in.Deliveries {
		t := &in.Deliveries[i].Terms
		t.AwaitReceipt = t.Hop == 1
	}
	return in
}

// sendWithoutReceipt accepts a route, sends its first hop, and returns that delivery. No time passes after the send.
func (w *world) sendWithoutReceipt(in ledger.Intent) notifier.DeliveryID {
	w.Helper()
	id := w.accept(in)[0].ID
	h := w.leaseAndPermit()
	w.complete(me, w.sentCompletion(h))
	w.advanceRoute(id, nil)
	return h.ID
}

// receiveReceipt stores a receipt and advances its route, as the engine does.
func (w *world) receiveReceipt(id notifier.DeliveryID, s notifier.State) {
	w.Helper()
	w.storeReceipt(newReceipt(id, "p-1", s, ""))
	_, err := w.l.AdvanceRoutes(w.ctx, []notifier.ID{id.Notification}, route.Options{Reopen: true})
	w.noError(err)
}

const hopBadContent = "rejected/bad_content"

var awaitReceiptRows = []row{
	{"routes that differ only in await_receipt keep their own terms", func(w *world) {
		plain := w.routedIntent(sendFirst, 1, 2)
		plain.Key = "plain"
		stopped, waiting := w.sendWithoutReceipt(plain), w.sendWithoutReceipt(w.awaitingIntent(1, 2))
		w.wantRoute(stopped.Notification, "sent", hopGaveUp)
		w.wantRoute(waiting.Notification, "sent", hopWaiting)
		for id, want := range map[notifier.DeliveryID]bool{stopped: false, waiting: true} {
			n := w.readNotification(id.Notification)
			wantEqual(w, "flags", []bool{n.Deliveries[0].AwaitReceipt, n.Deliveries[1].AwaitReceipt}, []bool{want, false})
			wantEqual(w, "flag of the delivery alone", w.deliveryState(id).AwaitReceipt, want)
		}
	}},
	{"the wait for a receipt starts at the send, and a sent receipt does not end it", func(w *world) {
		id := w.accept(w.awaitingIntent(1, 2))[0].ID
		w.advanceClockAndRoutes(giveUpAfter - time.Second)
		h := w.leaseAndPermit()
		w.complete(me, w.sentCompletion(h)) // the worker crashes before it advances the route
		w.advanceClockAndRoutes(2 * time.Second)
		w.receiveReceipt(h.ID, notifier.StateSent)
		w.advanceClockAndRoutes(giveUpAfter - 2*time.Second - time.Millisecond)
		w.wantRoute(id, "sent", hopWaiting)
		w.advanceClockAndRoutes(time.Millisecond)
		w.wantRoute(id, "sent", hopDue)
	}},
	{"a delivered receipt stops the route, even if its node crashes before advancing it", func(w *world) {
		first := w.sendWithoutReceipt(w.awaitingIntent(1, 2))
		w.storeReceipt(newReceipt(first, "p-1", notifier.StateDelivered, ""))
		w.advanceClockAndRoutes(giveUpAfter)
		w.wantRoute(first.Notification, "delivered", hopGaveUp)
	}},
	{"a failure receipt ends the wait, and the next hop needs no redrive", func(w *world) {
		first := w.sendWithoutReceipt(w.awaitingIntent(1, 2))
		w.storeBounceAndReopenRoute(first)
		w.wantRoute(first.Notification, hopBounced, hopDue)
	}},
	{"a late receipt gives up the hops that were not sent", func(w *world) {
		first := w.sendWithoutReceipt(w.awaitingIntent(1, 2, 3))
		w.advanceClockAndRoutes(giveUpAfter)
		w.wantRoute(first.Notification, "sent", hopDue, hopWaiting)
		w.receiveReceipt(first, notifier.StateDelivered)
		w.wantRoute(first.Notification, "delivered", hopGaveUp, hopGaveUp)
	}},
	{"a route with a failed fallback is unreached until the awaited receipt arrives", func(w *world) {
		first := w.sendWithoutReceipt(w.awaitingIntent(1, 2))
		w.advanceClockAndRoutes(giveUpAfter)
		w.finishHop(badContentCompletion)
		countUnreached := func() int {
			filter := notifier.Filter{State: notifier.StateRejected, Unreached: true, Unhandled: true}
			page, err := w.l.Search(w.ctx, notifier.Search{Tenant: tenant, Filter: filter, Limit: 10})
			w.noError(err)
			return len(page.IDs)
		}
		wantEqual(w, "unreached without the receipt", countUnreached(), 1)
		w.receiveReceipt(first, notifier.StateDelivered)
		wantEqual(w, "unreached with the receipt", countUnreached(), 0)
	}},
	{"a cancellation that is too late for the hop stops the wait for its receipt", func(w *world) {
		id := w.accept(w.awaitingIntent(1, 2))[0].ID
		h := w.leaseAndPermit()
		w.cancelWholeNotification(h.ID)
		w.complete(me, w.sentCompletion(h))
		w.advanceClockAndRoutes(giveUpAfter)
		w.wantRoute(id, "sent", hopGaveUp)
	}},
	{"a resolution as sent after a restore counts as the receipt", func(w *world) {
		w.pauseAfterRestore()
		id := w.accept(w.awaitingIntent(1, 2))[0].ID
		w.recordLostSends(id, 0)
		w.wantRoute(id, "sent", hopGaveUp)
		w.advanceClockAndRoutes(giveUpAfter)
		w.wantConflict("bulk redrive", w.redriveInBulk(notifier.DeliveryID{Notification: id, Ordinal: 1}), "was sent")
	}},
	{"a bulk redrive sends a failed fallback only while the receipt is missing", func(w *world) {
		first := w.sendWithoutReceipt(w.awaitingIntent(1, 2))
		w.advanceClockAndRoutes(giveUpAfter)
		w.noError(w.redriveInBulk(w.finishHop(badContentCompletion)))
		failedAgain := w.finishHop(badContentCompletion)
		w.receiveReceipt(first, notifier.StateDelivered)
		w.wantConflict("after the receipt", w.redriveInBulk(failedAgain), "was sent")
		w.wantRoute(first.Notification, "delivered", hopBadContent, hopBadContent)
	}},
	{"a redrive restarts the route only while the receipt is missing", func(w *world) {
		failLaterHops := func(key string) (first, second notifier.DeliveryID) {
			in := w.awaitingIntent(1, 2, 3)
			in.Key = key
			first = w.sendWithoutReceipt(in)
			w.advanceClockAndRoutes(giveUpAfter)
			second = w.finishHop(badContentCompletion)
			w.finishHop(badContentCompletion)
			return first, second
		}
		first, second := failLaterHops("confirmed")
		w.receiveReceipt(first, notifier.StateDelivered)
		w.advanceClock(time.Millisecond)
		w.mustRedrive(second)
		w.finishHop(badContentCompletion)
		w.wantRoute(first.Notification, "delivered", hopBadContent, hopBadContent, hopBadContent)

		first, second = failLaterHops("silent")
		w.mustRedrive(second)
		w.finishHop(badContentCompletion)
		w.wantRoute(first.Notification, "sent", hopBadContent, hopBadContent, hopBadContent, hopDue)
	}},
	{"a redriven hop awaits its own receipt", func(w *world) {
		id := w.accept(w.awaitingIntent(1, 2))[0].ID
		first := w.finishHop(badContentCompletion)
		w.finishHop(badContentCompletion)
		w.mustRedrive(first)
		w.finishHop(w.sentCompletion)
		w.wantRoute(id, hopBadContent, hopBadContent, "sent", hopWaiting)
		w.advanceClockAndRoutes(giveUpAfter)
		w.wantRoute(id, hopBadContent, hopBadContent, "sent", hopDue)
	}},
	{"the erasure of an expired secret spares a redriven hop that waits for a receipt", func(w *world) {
		in := w.awaitingIntent(1, 2)
		in.ExpiresAt = w.clock.Now().Add(time.Second)
		markShortLived(&in)
		id := w.accept(in)[0].ID
		first := w.finishHop(badContentCompletion)
		w.finishHop(badContentCompletion)
		w.noError(w.redriveInBulk(first)) // with a later expiry
		w.finishHop(w.sentCompletion)
		fallback := notifier.DeliveryID{Notification: id, Ordinal: 3}
		w.wantKeptAfter(giveUpAfter, map[notifier.DeliveryID]bool{fallback: true})
		w.advanceClockAndRoutes(0)
		l := w.leaseOnlyDue(me)
		wantEqual(w, "content of the fallback", l.Content, in.Deliveries[1].Content)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		w.wantKeptAfter(expiry, map[notifier.DeliveryID]bool{first: false, fallback: false})
	}},
}
