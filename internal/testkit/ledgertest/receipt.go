package ledgertest

import (
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

const keptFor = 72 * time.Hour

func newReceipt(id notifier.DeliveryID, message string, s notifier.State, r notifier.Reason) notifier.Receipt {
	return notifier.Receipt{Channel: lane.Channel, Account: lane.Account, Delivery: id, State: s, Reason: r,
		ProviderStatus: "said " + string(s), ProviderID: message}
}

// storeReceipt stores a receipt as evidence, as the engine does.
func (w *world) storeReceipt(r notifier.Receipt) {
	w.Helper()
	w.storeEvidence(ledger.Owner(r.ProviderID), ledger.ReceiptEvidence(&r))
}

func (w *world) keptReceipts() ([]notifier.Receipt, int) {
	w.Helper()
	found, givenUp, err := w.l.KeptReceipts(w.ctx, keptFor, 10)
	if err != nil {
		w.Fatalf("kept receipts: %v", err)
	}
	return found, givenUp
}

// wantNoUnknownsOrBacklog checks that neither Unknowns nor Backlog counts anything.
func (w *world) wantNoUnknownsOrBacklog() {
	w.Helper()
	if got, err := w.l.Unknowns(w.ctx); err != nil || len(got) != 0 {
		w.Errorf("unknowns: got %+v, %v; want none", got, err)
	}
	if got, err := w.l.Backlog(w.ctx); err != nil || len(got) != 0 {
		w.Errorf("backlog: got %+v, %v; want none", got, err)
	}
}

const (
	delivered = notifier.StateDelivered
	rejected  = notifier.StateRejected
	refusedBy = notifier.ReasonRefused
	noReason  = notifier.ReasonNone
)

var receiptRows = slices.Concat([]row{
	{"a receipt marks a delivery as delivered, and a later receipt that only says sent does not undo that", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		attempts := len(w.deliveryState(l.ID).Attempts)
		w.advanceClock(time.Second)
		at := w.clock.Now()
		w.storeReceipt(newReceipt(l.ID, "p-1", delivered, noReason))
		w.wantState(l.ID, delivered, noReason, 1)
		w.advanceClock(time.Second)
		w.storeReceipt(newReceipt(l.ID, "p-1", notifier.StateSent, noReason))
		w.wantState(l.ID, delivered, noReason, 1)
		got := w.deliveryState(l.ID)
		wantEqual(w, "receipts", got.Receipts, []notifier.ReceiptView{
			{At: at, State: delivered, ProviderStatus: "said delivered", ProviderID: "p-1"},
			{At: at.Add(time.Second), State: notifier.StateSent, ProviderStatus: "said sent", ProviderID: "p-1"},
		})
		if len(got.Attempts) != attempts {
			w.Errorf("got %d attempts, want %d: a receipt is none", len(got.Attempts), attempts)
		}
		if n := w.readNotification(l.ID.Notification); n.State != delivered || n.Counts[delivered] != 1 {
			w.Errorf("got %q, %v; want delivered", n.State, n.Counts)
		}
	}},
	{"a failure receipt changes a sent delivery to rejected", func(w *world) {
		l := w.acceptLeased(claimFirst)
		w.permit(me, l.LeaseID())
		w.complete(me, w.sentCompletion(l.LeaseID()))
		w.storeReceipt(newReceipt(l.ID, "p-1", rejected, notifier.ReasonInvalidAddress))
		w.wantState(l.ID, rejected, notifier.ReasonInvalidAddress, 1)
	}},
	{"a duplicate receipt is stored once", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		for range 3 {
			w.storeReceipt(newReceipt(l.ID, invalidText, delivered, noReason)) // even with an invalid message ID
			w.advanceClock(time.Second)
		}
		if n := len(w.deliveryState(l.ID).Receipts); n != 1 {
			w.Errorf("got %d receipts, want 1", n)
		}
	}},
	{"of concurrent duplicates of a receipt, exactly one is reported as new", func(w *world) {
		l := w.acceptLeased(sendFirst)
		messages := []string{"p-1", "p-2", invalidText}
		added := make([]atomic.Int64, len(messages))
		var callbacks sync.WaitGroup
		for i := range 5 * len(messages) {
			callbacks.Go(func() {
				r := newReceipt(l.ID, messages[i%len(messages)], delivered, noReason)
				isNew, err := w.l.AddEvidence(w.ctx, ledger.Owner(r.ProviderID), ledger.ReceiptEvidence(&r))
				if err != nil {
					w.Error(err)
				}
				if isNew {
					added[i%len(messages)].Add(1)
				}
			})
		}
		callbacks.Wait()
		for i := range added {
			wantEqual(w, "new receipts of "+strconv.Quote(messages[i]), added[i].Load(), 1)
		}
		wantEqual(w, "stored receipts", len(w.deliveryState(l.ID).Receipts), len(messages))
	}},
	{"concurrent readers get their own copy, and only of their tenant's notification", func(w *world) {
		tenants := []string{tenant, "other"}
		var ids []notifier.ID
		for _, name := range tenants {
			in := w.newIntent("k", sendFirst, 1)
			in.Tenant = name
			ids = append(ids, w.accept(in)[0].ID)
		}
		var readers sync.WaitGroup
		for i := range 40 {
			readers.Go(func() {
				reader, owner := i%2, i/2%2
				n, err := w.l.Notification(w.ctx, tenants[reader], ids[owner])
				switch {
				case reader != owner:
					wantEqual(w, "another tenant's notification is not found", isNotFound(err), true)
				case err != nil || n.ID != ids[owner] || n.Deliveries[0].NextAttemptAt.IsZero():
					w.Errorf("got %+v, %v; want an unmodified %v", n, err, ids[owner])
				default:
					*n.Deliveries[0].NextAttemptAt = time.Time{}
				}
			})
		}
		readers.Wait()
	}},
	{"receipts are ordered by the provider's time", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		bounced, arrived := newReceipt(l.ID, "", rejected, refusedBy), newReceipt(l.ID, "", delivered, noReason)
		bounced.At, arrived.At = w.clock.Now().Add(2*time.Second), w.clock.Now().Add(time.Second)
		w.storeReceipt(bounced)
		w.storeReceipt(arrived)
		w.wantState(l.ID, rejected, refusedBy, 1)
	}},
	{"any receipt from the provider replaces an unknown outcome with a known state", func(w *world) {
		for _, tc := range []struct {
			says   notifier.State
			reason notifier.Reason
		}{{notifier.StateSent, noReason}, {delivered, noReason}, {rejected, refusedBy}} {
			in := w.newIntent("settled-"+string(tc.says), claimFirst, 1)
			in.Deliveries[0].Terms.Unknown = notifier.UnknownLookup
			w.accept(in)
			l := w.leaseOnlyDue(me)
			w.permit(me, l.LeaseID())
			w.advanceClock(permitFor)
			w.sweep(false)
			w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonWorkerLost, 1)
			w.storeReceipt(newReceipt(l.ID, "p-1", tc.says, tc.reason))
			w.wantState(l.ID, tc.says, tc.reason, 1)
			w.wantNoUnknownsOrBacklog()
			if n := len(w.listLookupCandidates(time.Time{})); n != 0 {
				w.Errorf("%s: got %d to ask the provider about, want none", tc.says, n)
			}
		}
	}},
	{"a successful status query to the provider replaces an unknown outcome with a known state", func(w *world) {
		l := w.acceptAndExpirePermit()
		w.storeEvidence(me, lookupEvidence(&l, ledger.EvidenceLookup, notifier.OutcomeSent))
		w.wantNoUnknownsOrBacklog()
	}},
	{"a receipt that arrives before the worker records its outcome takes effect once the outcome is recorded", func(w *world) {
		l := w.acceptPermitted()
		w.storeReceipt(newReceipt(l.ID, "p-1", delivered, noReason))
		w.wantState(l.ID, notifier.StateSending, noReason, 1)
		w.advanceClock(permitFor)
		if got := w.sweep(false); len(got) != 1 || got[0].State != notifier.StateUnknown {
			w.Errorf("got %+v, want the permit closed as unknown", got)
		}
		w.wantState(l.ID, delivered, noReason, 1)
		w.wantNoUnknownsOrBacklog()
	}},
	{"a receipt does not change a delivery that was never sent", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.complete(me, ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateSuppressed, Reason: notifier.ReasonCapped})
		w.storeReceipt(newReceipt(l.ID, "p-1", delivered, noReason))
		w.wantState(l.ID, notifier.StateSuppressed, notifier.ReasonCapped, 0)
	}},
	{"reading a delivery by ID returns its unredacted address", func(w *world) {
		in := w.newIntent("k", sendFirst, 2)
		id := notifier.DeliveryID{Notification: w.accept(in)[0].ID, Ordinal: 1}
		w.lease(2, me)
		got, state, err := w.l.Delivery(w.ctx, id)
		if err != nil {
			w.Fatal(err)
		}
		wantEqual(w, "delivery", *got, notifier.Delivery{ID: id, Tenant: tenant, Key: "k", Type: in.Type, Recipient: in.Recipient, Order: sendFirst, Lane: lane,
			Address: in.Deliveries[1].Address, AcceptedAt: w.clock.Now(), ExpiresAt: in.ExpiresAt})
		wantEqual(w, "state", *state, w.deliveryState(id))
		for _, other := range []notifier.DeliveryID{{Notification: id.Notification, Ordinal: 2}, {Notification: notifier.ID{1}}} {
			if _, _, err := w.l.Delivery(w.ctx, other); !isNotFound(err) {
				w.Errorf("%v: got %v, want it not found", other, err)
			}
		}
	}},
	{"reading a delivery by ID reports whether its content is secret", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		in.Deliveries[0].Terms.Secret = true
		got, _, err := w.l.Delivery(w.ctx, notifier.DeliveryID{Notification: w.accept(in)[0].ID})
		if err != nil || !got.Terms.Secret {
			w.Errorf("got %+v, %v; want it secret", got, err)
		}
	}},
	{"a receipt for a nonexistent delivery is stored once and discarded after its retention period", func(w *world) {
		stray := newReceipt(notifier.DeliveryID{Notification: notifier.ID{1, 2}}, invalidText, delivered, noReason)
		for range 2 {
			if err := w.l.KeepReceipt(w.ctx, stray); err != nil {
				w.Fatal(err)
			}
		}
		w.advanceClock(keptFor - time.Second)
		if found, givenUp := w.keptReceipts(); len(found) != 0 || givenUp != 0 {
			w.Errorf("got %+v, and %d given up; want neither", found, givenUp)
		}
		w.advanceClock(time.Second)
		if found, givenUp := w.keptReceipts(); len(found) != 0 || givenUp != 1 {
			w.Errorf("got %+v, and %d given up; want the one given up", found, givenUp)
		}
		if _, givenUp := w.keptReceipts(); givenUp != 0 {
			w.Errorf("got %d given up a second time", givenUp)
		}
	}},
	{"a receipt that was set aside because it arrived early is listed for processing until it is deleted", func(w *world) {
		r := newReceipt(w.acceptPending(sendFirst), "p-1", rejected, refusedBy)
		r.At = w.clock.Now()
		if err := w.l.KeepReceipt(w.ctx, r); err != nil {
			w.Fatal(err)
		}
		for range 2 {
			found, _ := w.keptReceipts()
			wantEqual(w, "found", found, []notifier.Receipt{r})
		}
		if err := w.l.DropReceipt(w.ctx, r); err != nil {
			w.Fatal(err)
		}
		if found, givenUp := w.keptReceipts(); len(found) != 0 || givenUp != 0 {
			w.Errorf("got %+v, and %d given up; want neither", found, givenUp)
		}
	}},
}, receiptAccountRows, ticketRows)
