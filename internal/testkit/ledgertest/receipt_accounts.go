package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// accountReceipt is a receipt from a backup account or, if backup is empty, from the delivery's own account.
type accountReceipt struct {
	backup, message string
	state           notifier.State
}

// sentByBackup returns a test of an SMS with a fallback. Its first attempt has an unknown outcome, and the backup
// then sends it with the given message ID. After the receipts, the timeline, a search, the event feed and the route
// must agree on the state.
func sentByBackup(message string, want notifier.State, receipts ...accountReceipt) func(*world) {
	return withFeed(func(w *feedWorld) {
		in := w.routedIntent(sendFirst, 1, 2)
		in.Deliveries[0].Lane = smsLane
		w.accept(in)
		lease := func(owner ledger.Owner) ledger.LeaseID {
			leased, err := w.l.Lease(w.ctx, smsLane, 1, owner)
			if w.mustSucceed(err); len(leased) != 1 {
				w.Fatalf("got %d leases, want 1", len(leased))
			}
			return leased[0].LeaseID()
		}
		w.returnLease(me, ledger.Return{LeaseID: lease(me), Reason: notifier.ReasonBackoff, Try: true, Maybe: true, Record: true})
		sent := w.sentCompletion(lease(me.Via("backup")))
		sent.Attempt.ProviderID = message
		w.complete(me.Via("backup"), sent)
		w.advanceRoute(sent.ID.Notification, nil)
		for _, r := range receipts {
			w.advanceClock(time.Millisecond)
			receipt := newReceipt(sent.ID, r.message, r.state, noReason)
			w.storeEvidence(ledger.Owner(r.message).Via(r.backup), ledger.ReceiptEvidence(&receipt))
		}

		state := w.deliveryState(sent.ID)
		wantEqual(w.world, "state", state.State, want)
		wantEqual(w.world, "arrived", state.Arrived(), want != rejected)
		w.wantFound(notifier.Filter{Channel: smsLane.Channel, State: want}, sent.ID.Notification)
		for _, e := range w.readEvents("", 10).Events {
			if e.Delivery == sent.ID {
				wantEqual(w.world, "event", e.State, want)
			}
		}
		result, err := w.l.AdvanceRoutes(w.ctx, []notifier.ID{sent.ID.Notification}, route.Options{Reopen: true})
		w.mustSucceed(err)
		wantEqual(w.world, "fallback resumed", len(result.Created) > 0, want == rejected)
	})
}

var receiptAccountRows = []row{
	{"a multipart SMS fails if one part fails, although a later part is delivered",
		sentByBackup("", rejected, accountReceipt{"backup", "", rejected}, accountReceipt{"backup", "", delivered})},
	{"a failure receipt without a message ID from the primary account does not fail a message that the backup account sent",
		sentByBackup("b", notifier.StateSent, accountReceipt{"", "", rejected})},
	{"a failure receipt from the primary account does not fail a message that the backup account sent without a message ID",
		sentByBackup("", notifier.StateSent, accountReceipt{"", "a@example.com", rejected})},
	{"a message that the primary account delivered stays delivered after a failure receipt from the backup account",
		sentByBackup("b", delivered, accountReceipt{"", "a", delivered}, accountReceipt{"backup", "", rejected})},
	{"an SMS that the backup account delivered is shown as delivered although the primary account reported a failure",
		sentByBackup("", delivered, accountReceipt{"", "", rejected}, accountReceipt{"backup", "", delivered})},
	{"a message sent through both the primary and the backup account is rejected once both report a failure",
		sentByBackup("b", rejected, accountReceipt{"backup", "b", rejected}, accountReceipt{"", "", rejected})},
	{"a dead delivery that the primary account delivered has arrived, although the backup account reports a failure", func(w *world) {
		id := w.acceptPending(sendFirst)
		w.complete(me, ledger.Completion{LeaseID: w.leaseID(me), State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed})
		for _, r := range []accountReceipt{{"", "a", delivered}, {"backup", "", rejected}} {
			w.advanceClock(time.Second)
			receipt := newReceipt(id, r.message, r.state, noReason)
			w.storeEvidence(ledger.Owner(r.message).Via(r.backup), ledger.ReceiptEvidence(&receipt))
		}
		n := w.readNotification(id.Notification)
		wantEqual(w, "state", n.State, notifier.StateSent)
		wantEqual(w, "receipts", len(n.Deliveries[0].Receipts), 2)
		wantEqual(w, "redrivable", n.Deliveries[0].Redrivable(sendFirst), false)
	}},
	{"a delivery that ended as sent without a call is rejected after a failure receipt from the backup account", func(w *world) {
		id := w.acceptPending(sendFirst)
		w.complete(me, ledger.Completion{LeaseID: w.leaseID(me), State: notifier.StateSent})
		receipt := newReceipt(id, "", rejected, noReason)
		w.storeEvidence(ledger.Owner("").Via("backup"), ledger.ReceiptEvidence(&receipt))
		wantEqual(w, "state", w.deliveryState(id).State, rejected)
	}},
}
