package ledgertest

import (
	"encoding/json"
	"strconv"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

var acceptRows = []row{
	{"a new notification is stored as pending", func(w *world) {
		in := w.newIntent("k", sendFirst, 2)
		s := w.accept(in)[0]
		wantEqual(w, "stored", s, ledger.Stored{ID: s.ID, Fingerprint: in.Fingerprint, Parts: in.Parts, AcceptedAt: w.clock.Now()})
		n := w.readNotification(s.ID)
		if n.State != notifier.StatePending || n.Counts[notifier.StatePending] != 2 || n.Repeats != 0 {
			w.Errorf("got %q, %v, %d repeats; want two pending and none", n.State, n.Counts, n.Repeats)
		}
		w.wantState(notifier.DeliveryID{Notification: s.ID, Ordinal: 1}, notifier.StatePending, notifier.ReasonDue, 0)
	}},
	{"a request with a known idempotency key and the same content is a replay", func(w *world) {
		first := w.accept(w.newIntent("k", sendFirst, 1))[0]
		w.advanceClock(90 * time.Second)
		again := w.newIntent("k", claimFirst, 3)
		again.Parts = map[string]string{"to": "other"}
		s := w.accept(again)[0]
		first.Replayed, first.FirstAge = true, 90*time.Second
		wantEqual(w, "stored", s, first)
		if n := w.readNotification(s.ID); n.Repeats != 1 || len(n.Deliveries) != 1 || n.Order != sendFirst {
			w.Errorf("got %d repeats, %d deliveries, %q; want the first copy and one repeat", n.Repeats, len(n.Deliveries), n.Order)
		}
		if got := w.lease(10, me); len(got) != 1 {
			w.Errorf("leased %d, want the first copy's one", len(got))
		}
	}},
	{"a request stored by an earlier release is a replay", func(w *world) {
		first := w.accept(w.newIntent("k", sendFirst, 1))[0]
		again := w.newIntent("k", sendFirst, 1)
		again.Fingerprint, again.FormerFingerprint = [32]byte{9}, again.Fingerprint
		s := w.accept(again)[0]
		first.Replayed = true
		wantEqual(w, "stored", s, first)
		if n := w.readNotification(s.ID); n.Repeats != 1 {
			w.Errorf("got %d repeats, want 1", n.Repeats)
		}
	}},
	{"reusing an idempotency key with different content does not count as a replay", func(w *world) {
		first := w.accept(w.newIntent("k", sendFirst, 1))[0]
		other := w.newIntent("k", sendFirst, 1)
		other.Fingerprint, other.Parts = [32]byte{9}, map[string]string{"data": "cc"}
		s := w.accept(other)[0]
		first.Replayed = true
		wantEqual(w, "stored", s, first)
		if n := w.readNotification(s.ID); n.Repeats != 0 {
			w.Errorf("got %d repeats, want 0", n.Repeats)
		}
	}},
	{"an idempotency key that occurs twice in a batch creates one notification", func(w *world) {
		s := w.accept(w.newIntent("k", sendFirst, 1), w.newIntent("other", sendFirst, 1), w.newIntent("k", sendFirst, 1))
		if s[0].Replayed || s[1].Replayed || !s[2].Replayed || s[2].ID != s[0].ID || s[1].ID == s[0].ID {
			w.Errorf("got %+v, want the third to repeat the first", s)
		}
	}},
	{"tenants have separate idempotency keys", func(w *world) {
		mine := w.accept(w.newIntent("k", sendFirst, 1))[0]
		in := w.newIntent("k", sendFirst, 1)
		in.Tenant = "other"
		if s := w.accept(in)[0]; s.Replayed || s.ID == mine.ID {
			w.Errorf("got %+v, want a new notification", s)
		}
	}},
	{"concurrent requests with one idempotency key create one notification", concurrentAccept},
	{"the idempotency key of a finished notification is still recognized", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		if s := w.accept(w.newIntent("k", sendFirst, 1))[0]; !s.Replayed || s.ID != l.ID.Notification {
			w.Errorf("got %+v, want a repeat", s)
		}
		w.wantNoLeases("finished deliveries", w.lease(10, me))
	}},
	{"the dedupe window starts at the latest of acceptance, send time and expiry", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		in.SendAt, in.ExpiresAt = w.clock.Now().Add(2*time.Hour), w.clock.Now().Add(time.Hour)
		first := w.accept(in)[0]
		w.advanceClock(2 * time.Hour)
		w.expire()
		w.advanceClock(keepFor - time.Microsecond)
		if s := w.accept(w.newIntent("k", sendFirst, 1))[0]; !s.Replayed || s.ID != first.ID {
			w.Errorf("got %+v just before the end of the key's time, want a repeat", s)
		}
		w.advanceClock(time.Microsecond)
		s := w.accept(w.newIntent("k", sendFirst, 1))[0]
		if s.Replayed || s.ID == first.ID {
			w.Errorf("got %+v after the key's time, want a new notification", s)
		}
		if n, err := w.l.ByKey(w.ctx, tenant, "k"); err != nil || n.ID != s.ID {
			w.Errorf("by key: got %v, %v; want the newest", n, err)
		}
		if n := w.readNotification(first.ID); n.Repeats != 1 {
			w.Errorf("the older one has %d repeats, want 1", n.Repeats)
		}
	}},
	{"an idempotency key does not expire while its delivery is unfinished", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		in.ExpiresAt = time.Time{}
		first := w.accept(in)[0]
		w.advanceClock(2 * keepFor)
		if s := w.accept(w.newIntent("k", sendFirst, 1))[0]; !s.Replayed || s.ID != first.ID {
			w.Errorf("got %+v, want a repeat", s)
		}
	}},
	{"housekeeping deletes only expired idempotency keys", func(w *world) {
		var old []ledger.Intent
		for i := range 250 {
			old = append(old, w.newIntent(strconv.Itoa(i), sendFirst, 1))
		}
		w.accept(old...)
		open := w.accept(w.newIntent("open", sendFirst, 1))[0].ID
		var ends []ledger.Completion
		for _, l := range w.lease(250, me) {
			ends = append(ends, w.sentCompletion(l.LeaseID()))
		}
		if _, err := w.l.Complete(w.ctx, me, ends); err != nil {
			w.Fatal(err)
		}
		w.advanceClock(keepFor + expiry)
		fresh := w.accept(w.newIntent("fresh", sendFirst, 1))[0].ID
		for range 5 {
			w.sweep(false)
		}
		if _, err := w.l.ByKey(w.ctx, tenant, "7"); !isNotFound(err) {
			w.Errorf("an old key: got %v, want not found", err)
		}
		for key, id := range map[string]notifier.ID{"open": open, "fresh": fresh} {
			if n, err := w.l.ByKey(w.ctx, tenant, key); err != nil || n.ID != id {
				w.Errorf("key %q: got %v, %v; want it remembered", key, n, err)
			}
		}
	}},
	{"a replay-only request with an unknown idempotency key stores nothing", func(w *world) {
		in := ledger.Intent{Tenant: tenant, Key: "k", Fingerprint: [32]byte{1, 2, 3}, ReplayOnly: true}
		if s := w.accept(in)[0]; s.Replayed || !s.ID.IsZero() {
			w.Errorf("got %+v for a key that nobody used, want nothing", s)
		}
		first := w.accept(w.newIntent("k", sendFirst, 1))[0]
		if s := w.accept(in)[0]; !s.Replayed || s.ID != first.ID {
			w.Errorf("got %+v, want the first copy", s)
		}
		if n := w.readNotification(first.ID); n.Repeats != 1 {
			w.Errorf("got %d repeats, want 1", n.Repeats)
		}
	}},
	{"a notification without deliveries is rejected", func(w *world) {
		if _, err := w.l.Accept(w.ctx, []ledger.Intent{w.newIntent("k", sendFirst, 0)}); err == nil {
			w.Error("got no error")
		}
		if _, err := w.l.ByKey(w.ctx, tenant, "k"); !isNotFound(err) {
			w.Errorf("got %v, want nothing stored", err)
		}
	}},
	{"a delivery with a future send time is not leased before that time", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		in.SendAt = w.clock.Now().Add(10 * time.Minute)
		id := notifier.DeliveryID{Notification: w.accept(in)[0].ID}
		w.wantState(id, notifier.StatePending, notifier.ReasonScheduled, 0)
		if at := w.deliveryState(id).NextAttemptAt; at == nil || !at.Equal(in.SendAt) {
			w.Errorf("next attempt at %v, want %v", at, in.SendAt)
		}
		w.advanceClock(10*time.Minute - time.Microsecond)
		w.wantNoLeases("scheduled deliveries", w.lease(10, me))
		w.advanceClock(time.Microsecond)
		w.wantState(id, notifier.StatePending, notifier.ReasonDue, 0)
		if l := w.leaseOnlyDue(me); !l.SendAt.Equal(in.SendAt) {
			w.Errorf("send at %v, want %v", l.SendAt, in.SendAt)
		}
	}},
	{"a delivery with a past send time is due immediately", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		in.SendAt = w.clock.Now().Add(-time.Minute)
		w.accept(in)
		if l := w.leaseOnlyDue(me); !l.SendAt.Equal(l.AcceptedAt) {
			w.Errorf("send at %v, want the acceptance at %v", l.SendAt, l.AcceptedAt)
		}
	}},
	{"notification IDs increase even if the clock moves backward", func(w *world) {
		var last notifier.ID
		for i := range 50 {
			id := w.accept(w.newIntent(strconv.Itoa(i), sendFirst, 1))[0].ID
			if string(id[:]) <= string(last[:]) {
				w.Fatalf("id %v does not follow %v", id, last)
			}
			last = id
			w.advanceClock(time.Duration(i%3-1) * time.Second)
		}
	}},
}

func concurrentAccept(w *world) {
	const copies = 20
	ids := make([]ledger.Stored, copies)
	var all sync.WaitGroup
	for i := range copies {
		all.Go(func() {
			s, err := w.l.Accept(w.ctx, []ledger.Intent{w.newIntent("k", sendFirst, 1)})
			if err != nil {
				w.Errorf("accept: %v", err)
				return
			}
			ids[i] = s[0]
		})
	}
	all.Wait()
	fresh := 0
	for _, s := range ids {
		if !s.Replayed {
			fresh++
		}
		if s.ID != ids[0].ID {
			w.Errorf("got two ids for one key")
		}
	}
	if fresh != 1 {
		w.Errorf("%d copies were new, want 1", fresh)
	}
	if n := w.readNotification(ids[0].ID); n.Repeats != copies-1 {
		w.Errorf("got %d repeats, want %d", n.Repeats, copies-1)
	}
}

var acceptLeaseRows = []row{
	{"Accept leases the requested number of deliveries in the same commit", func(w *world) {
		in := w.newIntent("k", sendFirst, 3)
		in.Lease = ledger.FirstLease{Owner: me, Count: 2}
		s := w.accept(in)[0]
		if len(s.Leased) != 2 {
			w.Fatalf("got %d leased, want 2", len(s.Leased))
		}
		for i, l := range s.Leased {
			want := in.Deliveries[i]
			want.ID = notifier.DeliveryID{Notification: s.ID, Ordinal: uint16(i)}
			want.Tenant, want.Key, want.Type, want.Recipient, want.Order = in.Tenant, in.Key, in.Type, in.Recipient, in.Order
			want.AcceptedAt, want.SendAt, want.ExpiresAt = w.clock.Now(), w.clock.Now(), in.ExpiresAt
			wantEqual(w, "leased", l, ledger.Leased{Delivery: want, Fence: 1, LeasedAt: w.clock.Now()})
		}
		w.wantState(s.Leased[0].ID, notifier.StateSending, notifier.ReasonNone, 1)
		if l := w.leaseOnlyDue(you); l.ID.Ordinal != 2 || l.Fence != 1 {
			w.Errorf("got %+v, want the third under fence 1", l)
		}
		if v := w.complete(me, w.sentCompletion(s.Leased[1].LeaseID())); v.Verdict != ledger.VerdictDone {
			w.Errorf("complete: got %v", v)
		}
	}},
	{"a delivery leased by Accept has the same content when it is leased again", func(w *world) {
		in := w.newIntent("k", claimFirst, 1)
		in.Deliveries[0].Content = json.RawMessage(`{"html":"<b>&amp;</b>"}`)
		in.Lease = ledger.FirstLease{Owner: me, Count: 1}
		first := w.accept(in)[0].Leased[0]
		w.returnLease(me, ledger.Return{LeaseID: first.LeaseID()})
		l := w.leaseOnlyDue(you)
		wantEqual(w, "delivery", l.Delivery, first.Delivery)
		if l.Fence != 2 {
			w.Errorf("got fence %d, want 2", l.Fence)
		}
	}},
	{"Accept does not lease a scheduled delivery", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		in.SendAt, in.Lease = w.clock.Now().Add(time.Minute), ledger.FirstLease{Owner: me, Count: 1}
		s := w.accept(in)[0]
		w.wantNoLeases("scheduled deliveries", s.Leased)
		w.wantState(notifier.DeliveryID{Notification: s.ID}, notifier.StatePending, notifier.ReasonScheduled, 0)
	}},
	{"Accept does not lease an expired delivery", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		in.ExpiresAt, in.Lease = w.clock.Now(), ledger.FirstLease{Owner: me, Count: 1}
		w.wantNoLeases("expired deliveries", w.accept(in)[0].Leased)
		w.wantNoLeases("expired deliveries", w.lease(1, me))
	}},
	{"a replayed request leases nothing", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		w.accept(in)
		in.Lease = ledger.FirstLease{Owner: me, Count: 1}
		w.wantNoLeases("deliveries of a repeat", w.accept(in)[0].Leased)
	}},
	{"the sweep recovers an expired lease that Accept granted", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		in.Lease = ledger.FirstLease{Owner: me, Count: 1}
		w.accept(in)
		w.advanceClock(leaseFor)
		if got := w.sweep(false); len(got) != 1 || got[0].State != notifier.StatePending {
			w.Errorf("swept %+v, want one that is due again", got)
		}
	}},
}
