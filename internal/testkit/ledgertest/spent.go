package ledgertest

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// spentUnit returns the frequency cap usage expected for the nth attempt that may have been delivered.
func spentUnit(l *ledger.Leased, n int, at time.Time) ledger.Spent {
	counter := l.Terms.Caps[0]
	if n > 1 {
		counter, _ = counter.RetryCounter(l.Lane.Channel)
	}
	return ledger.Spent{
		Cap: counter, Unit: notifier.CapUnit(l.ID.Notification, l.Lane.Channel, n), Holder: l.ID, SpentAt: at,
	}
}

func (w *world) wantCapUsage(since time.Time, want ...ledger.Spent) {
	w.Helper()
	got := w.listSpent(since)
	slices.SortFunc(got, func(a, b ledger.Spent) int {
		if d := a.SpentAt.Compare(b.SpentAt); d != 0 {
			return d
		}
		return strings.Compare(a.Holder.String()+a.Unit, b.Holder.String()+b.Unit)
	})
	wantEqual(w, "spent", got, want)
}

var spentRows = []row{
	{"each attempt that may have arrived counts as a separate unit, of the cap or its retry counter", func(w *world) {
		l := w.acceptLeased(sendFirst)
		first := w.clock.Now()
		w.advanceClock(time.Second)
		started := w.clock.Now()
		b := lostResponseReturn(l.LeaseID())
		b.Attempt.StartedAt = started
		w.returnLease(me, b)
		w.advanceClock(time.Second)
		w.returnLease(me, transientFailureReturn(w.leaseID(me))) // spends no unit
		w.advanceClock(time.Second)
		l = w.leaseOnlyDue(me)
		w.advanceClock(time.Second)
		c := w.sentCompletion(l.LeaseID())
		w.complete(me, c)
		w.wantCapUsage(first, spentUnit(&l, 1, started), spentUnit(&l, 2, c.Attempt.StartedAt))
		w.wantCapUsage(started.Add(time.Microsecond), spentUnit(&l, 2, c.Attempt.StartedAt))
		w.wantCapUsage(w.clock.Now().Add(time.Second))
	}},
	{"an expired send_first lease or claim_first permit counts against caps at its lease time", func(w *world) {
		w.accept(w.newIntent("s", sendFirst, 1), w.newIntent("c", claimFirst, 1))
		l := w.lease(2, me)
		at := w.clock.Now()
		w.permit(me, l[1].LeaseID())
		w.advanceClock(leaseFor)
		w.sweep(false)
		w.wantCapUsage(at, spentUnit(&l[0], 1, at), spentUnit(&l[1], 1, at))
	}},
	{"a send_first call in flight counts against frequency caps", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.wantCapUsage(w.clock.Now(), spentUnit(&l, 1, w.clock.Now()))
	}},
	{"a leased claim_first delivery counts against frequency caps only once it has a permit", func(w *world) {
		l := w.acceptLeased(claimFirst)
		w.wantCapUsage(w.clock.Now()) // counting it before the permit would let it bypass a full cap later
		w.permit(me, l.LeaseID())
		w.wantCapUsage(w.clock.Now(), spentUnit(&l, 1, w.clock.Now()))
	}},
	{"an attempt that provably sent nothing does not count against frequency caps", func(w *world) {
		l := w.acceptLeased(claimFirst)
		w.advanceClock(leaseFor)
		w.sweep(false)
		l = w.leaseOnlyDue(me)
		w.permit(me, l.LeaseID())
		w.complete(me, ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateRejected, Reason: notifier.ReasonRefused, Called: true,
			Attempt: ledger.Attempt{Outcome: notifier.OutcomeRejected}})
		w.wantCapUsage(time.Time{})
	}},
	{"a delivery counts once against each of its frequency caps", func(w *world) {
		free, two := w.newIntent("free", sendFirst, 1), w.newIntent("two", sendFirst, 1)
		free.Deliveries[0].Terms.Caps = nil
		second := notifier.Cap{Name: "all", Key: "everything", Limit: 9, Window: time.Minute, Then: notifier.CapDefer}
		two.Deliveries[0].Terms.Caps = append(two.Deliveries[0].Terms.Caps, second)
		w.accept(free, two)
		for _, l := range w.lease(2, me) {
			w.complete(me, w.sentCompletion(l.LeaseID()))
		}
		got := w.listSpent(time.Time{})
		if len(got) != 2 || got[0].Cap == got[1].Cap || got[0].Unit != got[1].Unit {
			w.Errorf("got %+v, want one unit of each of two caps", got)
		}
	}},
	{"deliveries to several addresses of one channel count as one frequency cap unit", func(w *world) {
		w.accept(w.newIntent("k", sendFirst, 2))
		for _, l := range w.lease(2, me) {
			w.complete(me, w.sentCompletion(l.LeaseID()))
		}
		got := w.listSpent(time.Time{})
		if len(got) != 2 || got[0].Unit != got[1].Unit || got[0].Holder == got[1].Holder {
			w.Errorf("got %+v, want one unit with two holders", got)
		}
	}},
	{"an error from the callback stops the listing of cap usage", func(w *world) {
		w.accept(w.newIntent("k", sendFirst, 2))
		for _, l := range w.lease(2, me) {
			w.complete(me, w.sentCompletion(l.LeaseID()))
		}
		stop, calls := errors.New("stop"), 0
		err := w.l.Spent(w.ctx, time.Time{}, func(ledger.Spent) error {
			calls++
			return stop
		})
		if !errors.Is(err, stop) || calls != 1 {
			w.Errorf("got %v after %d calls, want stop after 1", err, calls)
		}
	}},
}
