package ledgertest

import (
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// manyDeliveries exceeds the number of paused deliveries that one run of the job releases.
const manyDeliveries = 6000

func (w *world) pause(p notifier.Pause) notifier.Pause {
	w.Helper()
	if p.Cause == "" {
		p.Cause = notifier.PauseOperator
	}
	got, err := w.l.Pause(w.ctx, p)
	if err != nil {
		w.Fatalf("pause: %v", err)
	}
	return got
}

func (w *world) resume(id string) notifier.Pause {
	w.Helper()
	got, _, err := w.l.Resume(w.ctx, id, "bob", "fixed")
	if err != nil {
		w.Fatalf("resume: %v", err)
	}
	return got
}

func (w *world) wantPauses(want ...notifier.Pause) {
	w.Helper()
	got, err := w.l.Pauses(w.ctx)
	if err != nil {
		w.Fatalf("pauses: %v", err)
	}
	wantEqual(w, "active pauses", got, want)
}

// acceptPaused accepts a delivery and returns it to the queue as paused for an hour.
func (w *world) acceptPaused(in ledger.Intent) notifier.DeliveryID {
	w.Helper()
	id := notifier.DeliveryID{Notification: w.accept(in)[0].ID}
	got, err := w.l.Lease(w.ctx, in.Deliveries[0].Lane, 1, me)
	if err != nil || len(got) != 1 {
		w.Fatalf("lease: got %d, %v; want 1", len(got), err)
	}
	w.returnAsPaused(got[0].LeaseID())
	return id
}

func (w *world) returnAsPaused(h ledger.LeaseID) {
	w.Helper()
	w.returnLease(me, ledger.Return{LeaseID: h, Reason: notifier.ReasonPaused, After: time.Hour})
}

func (w *world) wantPaused(id notifier.DeliveryID) {
	w.Helper()
	w.wantState(id, notifier.StatePending, notifier.ReasonPaused, 0)
}

func (w *world) wantDue(id notifier.DeliveryID) {
	w.Helper()
	w.wantState(id, notifier.StatePending, notifier.ReasonDue, 0)
}

func (w *world) longLivedIntent(key, typ string) ledger.Intent {
	in := w.newIntent(key, sendFirst, 1)
	in.Type, in.ExpiresAt = typ, w.clock.Now().Add(10*expiry)
	return in
}

var pauseRows = []row{
	{"a new pause has an ID and a start time, and is active", func(w *world) {
		until := w.clock.Now().Add(time.Hour)
		p := notifier.Pause{Type: "digest", Channel: notifier.ChannelAPNs, Account: "shop", Tenant: tenant, Order: claimFirst,
			Cause: notifier.PauseRewound, Why: "it looks wrong", By: "ann", Until: until}
		got := w.pause(p)
		if !strings.HasPrefix(got.ID, notifier.PausePrefix) || len(got.ID) < 20 {
			w.Errorf("got the id %q", got.ID)
		}
		p.ID, p.Since = got.ID, w.clock.Now()
		wantEqual(w, "pause", got, p)
		w.wantPauses(p)
	}},
	{"creating an identical pause returns the existing one", func(w *world) {
		first := w.pause(notifier.Pause{Type: "digest", Why: "a", By: "ann"})
		w.advanceClock(time.Minute)
		wantEqual(w, "repeat", w.pause(notifier.Pause{Type: "digest", Why: "b", By: "bob"}), first)
		w.wantPauses(first)
		others := []notifier.Pause{first}
		for _, p := range []notifier.Pause{
			{Type: "code"}, {Channel: "digest"}, {Account: "digest"}, {Tenant: "digest"}, {Type: "digest", Order: claimFirst},
			{Type: "digest", Cause: notifier.PauseRewound}, {Type: "digest", Until: w.clock.Now().Add(time.Hour)},
		} {
			w.advanceClock(time.Microsecond)
			others = append(others, w.pause(p))
		}
		w.wantPauses(others...)
	}},
	{"resuming is idempotent, and the pause can be created again", func(w *world) {
		p := w.pause(notifier.Pause{Type: "digest", Why: "a", By: "ann"})
		other := w.pause(notifier.Pause{Type: "code"})
		w.advanceClock(time.Minute)
		over := p
		over.EndedAt, over.EndedBy, over.EndedWhy = w.clock.Now(), "bob", "fixed"
		wantEqual(w, "resumed", w.resume(p.ID), over)
		w.wantPauses(other)
		w.advanceClock(time.Minute)
		again, ended, err := w.l.Resume(w.ctx, p.ID, "carl", "me too")
		if err != nil || ended {
			w.Errorf("resumed again: got ended %v, %v, want that another call did", ended, err)
		}
		wantEqual(w, "resumed again", again, over)
		w.wantPauses(other)
		if recreated := w.pause(notifier.Pause{Type: "digest"}); recreated.ID == p.ID {
			w.Errorf("got the pause that was resumed, want a new one")
		}
	}},
	{"a pause that expired is not recorded as resumed by an operator", func(w *world) {
		p := w.pause(notifier.Pause{Type: "digest", Until: w.clock.Now().Add(time.Minute)})
		w.advanceClock(time.Hour)
		got, ended, err := w.l.Resume(w.ctx, p.ID, "bob", "too late")
		if err != nil || ended {
			w.Errorf("got ended %v, %v, want that it was over", ended, err)
		}
		p.EndedAt = p.Until
		wantEqual(w, "resumed", got, p)
		list, err := w.l.PausesEnded(w.ctx, w.clock.Now().Add(-2*time.Hour))
		if err != nil {
			w.Fatal(err)
		}
		wantEqual(w, "ended", list, []notifier.Pause{p})
	}},
	{"ended pauses are listed by their end time, latest first", func(w *world) {
		first := w.pause(notifier.Pause{Type: "digest"})
		timed := w.pause(notifier.Pause{Type: "code", Until: w.clock.Now().Add(2 * time.Minute)})
		w.pause(notifier.Pause{Type: "other"})
		w.advanceClock(time.Minute)
		first = w.resume(first.ID)
		w.advanceClock(time.Hour)
		timed.EndedAt = timed.Until
		for since, want := range map[time.Duration][]notifier.Pause{time.Minute: nil, 59 * time.Minute: {timed}, 2 * time.Hour: {timed, first}} {
			got, err := w.l.PausesEnded(w.ctx, w.clock.Now().Add(-since))
			if err != nil {
				w.Fatal(err)
			}
			wantEqual(w, "ended since "+since.String(), got, want)
		}
	}},
	{"resuming a nonexistent pause returns not found", func(w *world) {
		p := w.pause(notifier.Pause{Type: "digest"})
		for _, id := range []string{"", "pau_", invalidText, p.ID + "0", strings.ToUpper(p.ID)} {
			if _, _, err := w.l.Resume(w.ctx, id, "bob", ""); !isNotFound(err) {
				w.Errorf("resume %q: got %v, want not found", id, err)
			}
		}
		w.wantPauses(p)
	}},
	{"a pause expires at its end time", func(w *world) {
		p := w.pause(notifier.Pause{Type: "digest", Until: w.clock.Now().Add(time.Hour)})
		w.advanceClock(time.Hour - time.Microsecond)
		w.wantPauses(p)
		w.advanceClock(time.Microsecond)
		w.wantPauses()
		if again := w.pause(notifier.Pause{Type: "digest", Until: p.Until}); again.ID == p.ID {
			w.Errorf("got the pause that is over, want a new one")
		}
	}},
	{"housekeeping releases paused deliveries after a resume", func(w *world) {
		p := w.pause(notifier.Pause{Type: "digest"})
		id := w.acceptPaused(w.longLivedIntent("k", "digest"))
		w.advanceClock(time.Minute)
		w.sweep(false)
		w.wantPaused(id)
		w.wantNoLeases("deliveries that are paused", w.lease(10, me))
		w.resume(p.ID)
		w.wantNoLeases("deliveries before the sweep", w.lease(10, me))
		if got := w.sweep(false); len(got) != 0 {
			w.Errorf("swept %+v, want none", got)
		}
		w.wantDue(id)
		if lanes, err := w.l.Lanes(w.ctx); err != nil || lanes[lane].After(w.clock.Now()) {
			w.Errorf("got the lanes %v, %v; want %v due now", lanes, err, lane)
		}
		if l := w.leaseOnlyDue(you); l.Tries != 0 || l.Maybe != 0 || l.Fails != 0 {
			w.Errorf("got %d tries, %d maybe, %d fails: waiting used some", l.Tries, l.Maybe, l.Fails)
		}
	}},
	{"resuming releases only deliveries that no other pause matches", func(w *world) {
		other := w.accountLane("other")
		byType := w.pause(notifier.Pause{Type: "digest"})
		byTenant := w.pause(notifier.Pause{Tenant: tenant, Type: "code"})
		byAccount := w.pause(notifier.Pause{Channel: other.Channel, Account: other.Account})
		byOrder := w.pause(notifier.Pause{Order: sendFirst, Type: "receipt"})
		digest, code, receipt := w.acceptPaused(w.longLivedIntent("a", "digest")), w.acceptPaused(w.longLivedIntent("b", "code")), w.acceptPaused(w.longLivedIntent("c", "receipt"))
		elsewhere := w.longLivedIntent("d", "digest")
		elsewhere.Deliveries[0].Lane = other
		both := w.acceptPaused(elsewhere)
		w.resume(byType.ID)
		w.sweep(false)
		w.wantDue(digest)
		for _, id := range []notifier.DeliveryID{code, receipt, both} {
			w.wantPaused(id)
		}
		for _, p := range []notifier.Pause{byTenant, byAccount, byOrder} {
			w.resume(p.ID)
		}
		w.sweep(false)
		for _, id := range []notifier.DeliveryID{digest, code, receipt, both} {
			w.wantDue(id)
		}
	}},
	{"resuming does not release a notification's delivery that another pause matches", func(w *world) {
		other := w.accountLane("other")
		resumed := w.pause(notifier.Pause{Channel: lane.Channel, Account: lane.Account})
		w.pause(notifier.Pause{Channel: other.Channel, Account: other.Account})
		in := w.newIntent("k", sendFirst, 2)
		in.Deliveries[1].Lane = other
		released := w.acceptPaused(in)
		held, err := w.l.Lease(w.ctx, other, 1, me)
		wantEqual(w, "error", err, nil)
		w.returnAsPaused(held[0].LeaseID())
		w.resume(resumed.ID)
		w.sweep(false)
		w.wantDue(released)
		w.wantPaused(held[0].ID)
	}},
	{"deliveries are released when the last matching pause expires", func(w *world) {
		p := w.pause(notifier.Pause{Type: "digest"})
		w.pause(notifier.Pause{Tenant: tenant, Until: w.clock.Now().Add(time.Minute)})
		id := w.acceptPaused(w.longLivedIntent("k", "digest"))
		w.resume(p.ID)
		w.sweep(false)
		w.wantPaused(id)
		w.advanceClock(time.Minute)
		w.sweep(false)
		w.wantDue(id)
	}},
	{"resuming again releases deliveries that were paused after the last sweep", func(w *world) {
		p := w.pause(notifier.Pause{Type: "digest"})
		w.accept(w.longLivedIntent("k", "digest"))
		l := w.leaseOnlyDue(me)
		w.resume(p.ID)
		w.sweep(false)
		w.returnAsPaused(l.LeaseID())
		w.sweep(false)
		w.wantPaused(l.ID)
		w.resume(p.ID)
		w.sweep(false)
		w.wantDue(l.ID)
	}},
	{"rescheduling releases the deliveries of a resumed pause, and never ends a pause", func(w *world) {
		active := w.pause(notifier.Pause{Type: "code"})
		resumed := w.resume(w.pause(notifier.Pause{Type: "digest"}).ID)
		w.sweep(false)
		held := w.acceptPaused(w.longLivedIntent("a", "code"))
		late := w.acceptPaused(w.longLivedIntent("b", "digest"))
		for _, id := range []string{active.ID, resumed.ID, "pau_missing"} {
			wantEqual(w, "error", w.l.RescheduleResumed(w.ctx, id), nil)
		}
		w.sweep(false)
		w.wantPauses(active)
		w.wantPaused(held)
		w.wantDue(late)
	}},
	{"resuming does not release deliveries that wait for other reasons", func(w *world) {
		p := w.pause(notifier.Pause{Type: "digest"})
		w.accept(w.longLivedIntent("k", "digest"))
		w.returnLease(me, ledger.Return{LeaseID: w.leaseID(me), Reason: notifier.ReasonCap, After: time.Hour})
		w.resume(p.ID)
		w.sweep(false)
		w.wantNoLeases("deliveries that a cap holds", w.lease(10, me))
	}},
	{"paused deliveries expire, and resuming does not revive them", func(w *world) {
		p := w.pause(notifier.Pause{Type: "order_shipped"})
		id := w.acceptPaused(w.newIntent("k", claimFirst, 1))
		w.advanceClock(expiry)
		if got := w.expire(); len(got) != 1 {
			w.Errorf("expired %d, want 1", len(got))
		}
		w.resume(p.ID)
		w.sweep(false)
		w.wantState(id, notifier.StateExpired, notifier.ReasonTooLate, 0)
		w.wantNoLeases("deliveries that have expired", w.lease(10, me))
	}},
	{"paused deliveries can be cancelled", func(w *world) {
		w.pause(notifier.Pause{Type: "order_shipped"})
		id := w.acceptPaused(w.newIntent("k", sendFirst, 1))
		w.cancel(id)
		w.wantState(id, notifier.StateCancelled, notifier.ReasonCaller, 0)
	}},
	{"the backlog counts a paused delivery as paused and not as due", func(w *world) {
		p := w.pause(notifier.Pause{Type: "digest"})
		w.acceptPaused(w.longLivedIntent("k", "digest"))
		want := ledger.Backlog{Channel: lane.Channel, State: notifier.StatePending, Reason: notifier.ReasonPaused, Count: 1}
		got, err := w.l.Backlog(w.ctx)
		if err != nil {
			w.Fatal(err)
		}
		wantEqual(w, "backlog", got, []ledger.Backlog{want})
		w.resume(p.ID)
		w.sweep(false)
		want.Reason, want.OldestDue = notifier.ReasonDue, w.clock.Now()
		if got, err = w.l.Backlog(w.ctx); err != nil {
			w.Fatal(err)
		}
		wantEqual(w, "backlog", got, []ledger.Backlog{want})
	}},
	{"repeated sweeps release a large number of paused deliveries", func(w *world) {
		p := w.pause(notifier.Pause{Tenant: tenant})
		w.accept(w.newIntent("k", sendFirst, manyDeliveries))
		var back []ledger.Return
		for _, l := range w.lease(manyDeliveries, me) {
			back = append(back, ledger.Return{LeaseID: l.LeaseID(), Reason: notifier.ReasonPaused, After: time.Hour})
		}
		if _, err := w.l.Return(w.ctx, me, back); err != nil {
			w.Fatal(err)
		}
		w.resume(p.ID)
		for range 10 {
			w.sweep(false)
		}
		if got := w.lease(manyDeliveries+1, me); len(got) != manyDeliveries {
			w.Errorf("leased %d, want all %d", len(got), manyDeliveries)
		}
	}},
}

func (w *world) accountLane(account string) notifier.Lane {
	return notifier.Lane{Channel: lane.Channel, Account: account, Priority: lane.Priority}
}
