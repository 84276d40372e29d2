package ledgertest

import (
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// backOff fails an attempt, and returns the wait that follows.
func (w *world) backOff(h ledger.LeaseID) action.Wait {
	w.returnLease(me, ledger.Return{LeaseID: h, Reason: notifier.ReasonBackoff, After: time.Minute, Try: true, Fail: true})
	return action.Wait{ID: h.ID, Reason: notifier.ReasonBackoff, Due: w.clock.Now().Add(time.Minute)}
}

func (w *world) wantWaitEnded(what string, wait action.Wait, want bool) {
	w.Helper()
	ended, err := w.l.EndWaits(w.ctx, []action.Wait{wait})
	if err != nil || slices.Contains(ended, wait.ID) != want {
		w.Errorf("%s: EndWaits = %v, %v; want ended: %t", what, ended, err, want)
	}
}

var retryRows = []row{
	{"a wait ends once, and the delivery keeps its counters and expiry", func(w *world) {
		first := w.acceptLeased(sendFirst)
		wait := w.backOff(first.LeaseID())
		w.advanceClock(time.Second)
		w.wantWaitEnded("another reason", action.Wait{ID: wait.ID, Reason: notifier.ReasonThrottled, Due: wait.Due}, false)
		w.wantWaitEnded("waiting", wait, true)
		w.wantWaitEnded("due", wait, false)
		second := w.leaseOnlyDue(me)
		wantEqual(w, "tries and failures", []int{second.Tries, second.Fails}, []int{1, 1})
		wantEqual(w, "expiry", second.ExpiresAt, first.ExpiresAt)
		w.wantWaitEnded("in flight", wait, false)
		next := w.backOff(second.LeaseID())
		w.wantWaitEnded("failed again", wait, false)
		w.wantNoLeases("after a delayed request", w.lease(10, me))
		w.cancel(wait.ID)
		w.wantWaitEnded("cancelled", next, false)
	}},
	{"a search for retries pages through one tenant's deliveries", func(w *world) {
		q := notifier.Search{Tenant: "retrying", Filter: notifier.Filter{State: notifier.StatePending, Channel: lane.Channel}, Limit: 2}
		var want, got []notifier.ID
		for i := range 6 {
			in := w.newIntent(fmt.Sprint("k", i), sendFirst, 1)
			if i%2 == 0 {
				in.Tenant = q.Tenant
			}
			id := w.accept(in)[0].ID
			w.backOff(w.leaseID(me))
			w.advanceClock(time.Second)
			if in.Tenant == q.Tenant {
				want = slices.Insert(want, 0, id)
			}
		}
		for more := true; more; more = !q.Before.IsZero() {
			page, err := w.l.SearchRetries(w.ctx, q)
			if err != nil {
				w.Fatal(err)
			}
			got = append(got, page.IDs...)
			q.Before = page.Next
		}
		wantEqual(w, "notifications", got, want)
	}},
}
