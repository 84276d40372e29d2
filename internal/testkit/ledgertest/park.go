package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// park accepts, leases and parks a delivery that does not expire during the test.
func (w *world) park(key string) notifier.DeliveryID {
	in := w.newIntent(key, sendFirst, 1)
	in.ExpiresAt = w.clock.Now().Add(24 * time.Hour)
	in.Deliveries[0].ExpiresAt = in.ExpiresAt
	w.accept(in)
	h := w.leaseID(me)
	w.returnLease(me, ledger.Return{LeaseID: h, Reason: notifier.ReasonBreaker, After: time.Second, Park: true})
	return h.ID
}

func (w *world) wantUnparked(from notifier.Lane, limit, want int) {
	w.Helper()
	if got, err := w.l.Unpark(w.ctx, from, limit); err != nil || got != want {
		w.Errorf("Unpark(%v, %d) = %d, %v; want %d", from, limit, got, err, want)
	}
}

var parkRows = []row{
	{"parked deliveries are released oldest first, and only from the given lane", func(w *world) {
		first := w.park("a")
		w.advanceClock(time.Second)
		second := w.park("b")
		w.advanceClock(time.Hour)
		third := w.park("c")
		w.wantState(first, notifier.StatePending, notifier.ReasonBreaker, 0)
		w.wantUnparked(notifier.Lane{Channel: lane.Channel, Account: "other", Priority: lane.Priority}, 10, 0)
		for _, want := range []notifier.DeliveryID{first, second, third} {
			w.wantUnparked(lane, 1, 1)
			wantEqual(w, "unparked delivery", w.leaseID(me).ID, want)
		}
		w.wantUnparked(lane, 10, 0)
	}},
	{"a parked delivery is due within two hours even if it is not released", func(w *world) {
		id := w.park("a")
		w.advanceClock(2 * time.Hour)
		wantEqual(w, "leased delivery", w.leaseID(me).ID, id)
	}},
	{"releasing parked deliveries does not end a backoff with the same due time", func(w *world) {
		due := *w.deliveryState(w.park("a")).NextAttemptAt
		w.returnLease(me, ledger.Return{LeaseID: new(w.acceptLeased(sendFirst)).LeaseID(), Reason: notifier.ReasonBackoff, After: due.Sub(w.clock.Now())})
		w.wantUnparked(lane, 10, 1)
	}},
}
