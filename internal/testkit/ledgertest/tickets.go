package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// scanTickets returns the results of all pages.
func (w *world) scanTickets(s ledger.TicketScan) (all []ledger.Ticket) {
	w.Helper()
	for s.Before = ledger.Lowest(1<<48 - 1); !s.Before.IsZero(); {
		found, next, err := w.l.ScanTickets(w.ctx, s)
		if err != nil {
			w.Fatal(err)
		}
		all = append(all, found...)
		s.Before = next
	}
	return all
}

var ticketRows = []row{
	{"a scan for tickets returns the sends of other processes on one channel, with their failure receipts", func(w *world) {
		since := w.clock.Now().Add(-time.Second)
		var ids []notifier.DeliveryID
		for _, key := range []string{"a", "b", "c"} {
			w.accept(w.newIntent(key, sendFirst, 1))
			l := w.leaseOnlyDue(me)
			w.complete(me, w.sentCompletion(l.LeaseID()))
			ids = append(ids, l.ID)
			w.advanceClock(time.Second)
		}
		w.storeReceipt(newReceipt(ids[0], "p-1", rejected, refusedBy))
		scan := ledger.TicketScan{Channel: lane.Channel, Since: since, Until: w.clock.Now(), Except: "another", Rows: 2}
		found := w.scanTickets(scan)
		if len(found) != 3 {
			w.Fatalf("got the tickets %+v, want 3", found)
		}
		wantEqual(w, "newest", found[0].Delivery, ids[2])
		wantEqual(w, "account", found[0].Account, lane.Account)
		wantEqual(w, "provider ID", found[0].ProviderID, "p-1")
		wantEqual(w, "failure without a receipt", found[0].Failure, noReason)
		wantEqual(w, "failure", found[2].Failure, refusedBy)

		scan.Since = found[1].SentAt
		scan.Until = found[0].SentAt
		wantEqual(w, "tickets of a period", len(w.scanTickets(scan)), 1)
		scan.Except = me
		wantEqual(w, "own tickets", len(w.scanTickets(scan)), 0)
		scan.Except = "another"
		scan.Channel = smsLane.Channel
		wantEqual(w, "another channel's tickets", len(w.scanTickets(scan)), 0)
	}},
	{"a receipt with a transient failure creates one delayed retry", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		w.storeReceipt(newReceipt(l.ID, "p-1", rejected, notifier.ReasonBadCredentials))
		for _, want := range []int{1, 0} {
			result, err := w.l.AdvanceRoutes(w.ctx, []notifier.ID{l.ID.Notification}, route.Options{Reopen: true})
			if err != nil {
				w.Fatal(err)
			}
			wantEqual(w, "retries", len(result.Created), want)
		}
		w.wantState(notifier.DeliveryID{Notification: l.ID.Notification, Ordinal: 1}, notifier.StatePending, notifier.ReasonBackoff, 0)
	}},
}
