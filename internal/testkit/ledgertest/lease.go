package ledgertest

import (
	"strconv"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

var leaseRows = []row{
	{"a lease returns the full delivery with its fence and lease time", func(w *world) {
		in := w.newIntent("k", claimFirst, 1)
		s := w.accept(in)[0]
		accepted := w.clock.Now()
		w.advanceClock(time.Second)
		want := in.Deliveries[0]
		want.ID = notifier.DeliveryID{Notification: s.ID}
		want.Tenant, want.Key, want.Type, want.Recipient, want.Order = in.Tenant, in.Key, in.Type, in.Recipient, in.Order
		want.AcceptedAt, want.SendAt, want.ExpiresAt = accepted, accepted, in.ExpiresAt
		wantEqual(w, "leased", w.leaseOnlyDue(me), ledger.Leased{Delivery: want, Fence: 1, LeasedAt: w.clock.Now()})
		d := w.deliveryState(want.ID)
		if d.State != notifier.StateSending || len(d.Attempts) != 1 || d.Attempts[0].Worker != string(me) || d.Attempts[0].Outcome != "" {
			w.Errorf("got %+v, want it sending, with an attempt of mine in flight", d)
		}
	}},
	{"a leased delivery has the redis_down setting that it was accepted with", func(w *world) {
		a, b := w.newIntent("a", sendFirst, 1), w.newIntent("b", sendFirst, 1)
		b.Deliveries[0].Terms.RedisDown = notifier.RedisDownWait
		w.accept(a, b)
		got := w.lease(2, me)
		if got[0].Terms.RedisDown != notifier.RedisDownProceed || got[1].Terms.RedisDown != notifier.RedisDownWait {
			w.Errorf("got %q and %q, want proceed and wait", got[0].Terms.RedisDown, got[1].Terms.RedisDown)
		}
	}},
	{"each leased delivery has its own unsubscribe link", func(w *world) {
		a, b := w.newIntent("a", sendFirst, 1), w.newIntent("b", sendFirst, 1)
		b.Deliveries[0].Terms.Unsubscribe = "https://notify.example.com/unsubscribe/"
		w.accept(a, b)
		got := w.lease(2, me)
		if got[0].Terms.Unsubscribe != "" || got[1].Terms.Unsubscribe != b.Deliveries[0].Terms.Unsubscribe {
			w.Errorf("got %q and %q, want none and that of the second", got[0].Terms.Unsubscribe, got[1].Terms.Unsubscribe)
		}
	}},
	{"a leased delivery is not leased again", func(w *world) {
		w.acceptLeased(sendFirst)
		w.wantNoLeases("leased deliveries", w.lease(10, you))
		w.advanceClock(2 * leaseFor)
		w.wantNoLeases("lapsed but unswept deliveries", w.lease(10, you))
	}},
	{"leases are ordered by due time, then by ID", func(w *world) {
		var ids []notifier.ID
		for i, after := range []time.Duration{20 * time.Second, 10 * time.Second, 10 * time.Second, 0} {
			in := w.newIntent(strconv.Itoa(i), sendFirst, 1)
			in.SendAt = w.clock.Now().Add(after)
			ids = append(ids, w.accept(in)[0].ID)
		}
		w.advanceClock(time.Minute)
		var got []notifier.ID
		for _, l := range append(w.lease(2, me), w.lease(10, me)...) {
			got = append(got, l.ID.Notification)
		}
		wantEqual(w, "order", got, []notifier.ID{ids[3], ids[1], ids[2], ids[0]})
	}},
	{"Lease returns no more deliveries than its limit", func(w *world) {
		w.accept(w.newIntent("k", sendFirst, 5))
		if got := w.lease(3, me); len(got) != 3 {
			w.Errorf("leased %d, want 3", len(got))
		}
		w.wantNoLeases("deliveries under a limit of 0", w.lease(0, me))
		if got := w.lease(3, me); len(got) != 2 {
			w.Errorf("leased %d, want the 2 that are left", len(got))
		}
	}},
	{"Lease returns only deliveries of the requested channel, account and priority", func(w *world) {
		others := []notifier.Lane{
			{Channel: notifier.ChannelEmail, Account: "shop", Priority: notifier.PriorityNormal},
			{Channel: notifier.ChannelAPNs, Account: "other", Priority: notifier.PriorityNormal},
			{Channel: notifier.ChannelAPNs, Account: "shop", Priority: notifier.PriorityBulk},
		}
		in := w.newIntent("k", sendFirst, len(others))
		for i := range others {
			in.Deliveries[i].Lane = others[i]
		}
		w.accept(in)
		w.wantNoLeases("deliveries of other lanes", w.lease(10, me))
		for i, o := range others {
			got, err := w.l.Lease(w.ctx, o, 10, me)
			if err != nil || len(got) != 1 || int(got[0].ID.Ordinal) != i || got[0].Lane != o {
				w.Errorf("lane %v: got %+v, %v; want delivery %d", o, got, err, i)
			}
		}
	}},
	{"the fence increases with each lease, including after returns and sweeps", func(w *world) {
		l := w.acceptLeased(claimFirst)
		w.returnLease(me, ledger.Return{LeaseID: l.LeaseID()})
		if l = w.leaseOnlyDue(me); l.Fence != 2 {
			w.Errorf("got fence %d after a return, want 2", l.Fence)
		}
		w.advanceClock(leaseFor)
		w.sweep(false)
		if l = w.leaseOnlyDue(you); l.Fence != 3 {
			w.Errorf("got fence %d after a sweep, want 3", l.Fence)
		}
	}},
	{"an expired delivery is not leased", func(w *world) {
		w.acceptPending(sendFirst)
		w.advanceClock(expiry)
		w.wantNoLeases("expired deliveries", w.lease(10, me))
	}},
	{"a cancelled delivery is not leased", func(w *world) {
		w.cancel(w.acceptPending(sendFirst))
		w.wantNoLeases("cancelled deliveries", w.lease(10, me))
	}},
	{"a lease has the numbers of earlier attempts, unknown outcomes and failures", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.returnLease(me, ledger.Return{LeaseID: l.LeaseID(), Try: true, Maybe: true, Fail: true, Record: true})
		l = w.leaseOnlyDue(me)
		w.returnLease(me, ledger.Return{LeaseID: l.LeaseID(), Fail: true})
		if l = w.leaseOnlyDue(me); l.Tries != 1 || l.Maybe != 1 || l.Fails != 2 {
			w.Errorf("got tries %d, maybe %d, fails %d; want 1, 1, 2", l.Tries, l.Maybe, l.Fails)
		}
	}},
	{"concurrent workers never lease the same delivery", func(w *world) {
		for i := range 100 {
			w.accept(w.newIntent(strconv.Itoa(i), sendFirst, 1))
		}
		var mu sync.Mutex
		seen := map[notifier.DeliveryID]int{}
		var all sync.WaitGroup
		for i := range 4 {
			all.Go(func() {
				for {
					got, err := w.l.Lease(w.ctx, lane, 7, ledger.Owner(strconv.Itoa(i)))
					if err != nil {
						w.Errorf("lease: %v", err)
					}
					if len(got) == 0 {
						return
					}
					mu.Lock()
					for _, l := range got {
						seen[l.ID]++
					}
					mu.Unlock()
				}
			})
		}
		all.Wait()
		if len(seen) != 100 {
			w.Errorf("leased %d deliveries, want 100", len(seen))
		}
		for id, n := range seen {
			if n != 1 {
				w.Errorf("%v was leased %d times", id, n)
			}
		}
	}},
	{"Lanes returns each lane's earliest due time", func(w *world) {
		now := w.clock.Now()
		bulk := lane
		bulk.Priority = notifier.PriorityBulk
		high := lane
		high.Priority = notifier.PriorityHigh
		for i, x := range []struct {
			lane notifier.Lane
			at   time.Duration
		}{{lane, 0}, {bulk, time.Hour / 2}, {bulk, time.Minute}, {high, 0}} {
			in := w.newIntent(strconv.Itoa(i), sendFirst, 1)
			in.SendAt, in.Deliveries[0].Lane = now.Add(x.at), x.lane
			w.accept(in)
		}
		if _, err := w.l.Lease(w.ctx, high, 1, me); err != nil {
			w.Fatal(err)
		}
		got, err := w.l.Lanes(w.ctx)
		if err != nil {
			w.Fatal(err)
		}
		// Everything in the high lane is leased, so nothing is due there until a sweep.
		wantEqual(w, "lanes", got, map[notifier.Lane]time.Time{
			lane: now, bulk: now.Add(time.Minute), high: now.Add(leaseFor + time.Second),
		})
	}},
	{"Lanes omits lanes without unfinished deliveries", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		if got, err := w.l.Lanes(w.ctx); err != nil || len(got) != 0 {
			w.Errorf("got %v, %v; want none", got, err)
		}
	}},
}

var renewRows = []row{
	{"renewing extends the lease", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.advanceClock(leaseFor - time.Second)
		if !w.renew(me, l.LeaseID()) {
			w.Error("refused")
		}
		w.advanceClock(leaseFor - time.Second)
		if got := w.sweep(false); len(got) != 0 {
			w.Errorf("swept %+v, want none", got)
		}
		w.advanceClock(time.Second)
		if got := w.sweep(false); len(got) != 1 {
			w.Errorf("swept %d, want 1", len(got))
		}
	}},
	{"an expired lease can be renewed until it is swept", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.advanceClock(2 * leaseFor)
		if !w.renew(me, l.LeaseID()) {
			w.Error("refused")
		}
		if got := w.sweep(false); len(got) != 0 {
			w.Errorf("swept %+v, want none", got)
		}
	}},
	{"renewal fails for another owner, another fence or an ended lease", func(w *world) {
		l := w.acceptLeased(sendFirst)
		if w.renew(you, l.LeaseID()) || w.renew(me, ledger.LeaseID{ID: l.ID, Fence: l.Fence + 1}) {
			w.Error("renewed what is not the caller's")
		}
		w.advanceClock(leaseFor)
		w.sweep(false)
		if w.renew(me, l.LeaseID()) {
			w.Error("renewed a swept lease")
		}
		l = w.leaseOnlyDue(me)
		w.returnLease(me, ledger.Return{LeaseID: l.LeaseID()})
		if w.renew(me, l.LeaseID()) {
			w.Error("renewed a returned lease")
		}
		l = w.leaseOnlyDue(me)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		if w.renew(me, l.LeaseID()) {
			w.Error("renewed a finished delivery's lease")
		}
	}},
	{"a lease cannot be renewed once it has a permit", func(w *world) {
		l := w.acceptPermitted()
		if w.renew(me, l.LeaseID()) {
			w.Error("renewed a permit")
		}
		w.advanceClock(permitFor)
		if got := w.sweep(false); len(got) != 1 || got[0].State != notifier.StateUnknown {
			w.Errorf("swept %+v, want the permit", got)
		}
	}},
	{"a batch of renewals returns a separate result for each lease", func(w *world) {
		w.accept(w.newIntent("k", sendFirst, 2))
		l := w.lease(2, me)
		got, err := w.l.Renew(w.ctx, me, []ledger.LeaseID{{ID: l[1].ID, Fence: 9}, l[0].LeaseID(), l[1].LeaseID()})
		if err != nil {
			w.Fatal(err)
		}
		wantEqual(w, "answers", got, []bool{false, true, true})
	}},
}
