package ledgertest

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func (w *world) searchPage(s notifier.Search) notifier.Page {
	w.Helper()
	if s.Tenant == "" {
		s.Tenant = tenant
	}
	got, err := w.l.Search(w.ctx, s)
	if err != nil {
		w.Fatalf("search %+v: %v", s.Filter, err)
	}
	if len(got.IDs) > s.Limit {
		w.Errorf("search %+v: got %d, want at most %d", s.Filter, len(got.IDs), s.Limit)
	}
	return got
}

func (w *world) searchAllPages(s notifier.Search) []notifier.ID {
	w.Helper()
	var all []notifier.ID
	for {
		got := w.searchPage(s)
		all = append(all, got.IDs...)
		if got.Next.IsZero() {
			return all
		}
		if s.Before != (notifier.ID{}) && slices.Compare(got.Next[:], s.Before[:]) >= 0 {
			w.Fatalf("search %+v: the page before %v ends at %v", s.Filter, s.Before, got.Next)
		}
		s.Before = got.Next
	}
}

// wantFound checks a filter's results, with page sizes 1 and 100.
func (w *world) wantFound(f notifier.Filter, want ...notifier.ID) {
	w.Helper()
	for _, limit := range []int{1, 100} {
		wantEqual(w, "found", w.searchAllPages(notifier.Search{Filter: f, Limit: limit}), want)
	}
}

// acceptMany accepts n notifications one at a time and returns their IDs, newest first.
func (w *world) acceptMany(n int) []notifier.ID {
	w.Helper()
	ids := make([]notifier.ID, n)
	for i := range ids {
		ids[n-1-i] = w.accept(w.newIntent(strconv.Itoa(i)+"-"+w.clock.Now().String(), sendFirst, 1))[0].ID
	}
	return ids
}

// indexedAfter is the age at which a sweep has added a notification to the search index, so searches use the index.
const indexedAfter = 2 * time.Hour

var searchRows = []row{
	{"each filter field matches alone and in combination with the others", func(w *world) {
		in := w.newIntent("other", sendFirst, 2)
		in.Type, in.Recipient = "invoice", "u_7"
		in.Deliveries[0].Lane.Channel, in.Deliveries[0].Address.Value = notifier.ChannelEmail, "Ann@Example.com"
		in.Deliveries[1].Lane.Channel, in.Deliveries[1].Address.Value = notifier.ChannelSMS, "+15555550100"
		other, plain := w.accept(in)[0].ID, w.acceptPending(sendFirst).Notification
		w.advanceClock(indexedAfter)
		w.sweep(false)
		for range 2 { // the second round adds a newer notification
			for _, f := range []notifier.Filter{
				{Type: "invoice"}, {Recipient: "u_7"}, {Channel: notifier.ChannelEmail}, {Address: "ann@example.com"}, {Address: "ANN@example.COM"}, {Address: "+15555550100"},
				{Type: "invoice", Recipient: "u_7", Channel: notifier.ChannelSMS, Address: "+15555550100", State: notifier.StatePending, Reason: notifier.ReasonDue},
			} {
				w.wantFound(f, other)
			}
			for _, f := range []notifier.Filter{
				{Type: "none"}, {Type: "invoice", Recipient: "u_42"}, {Recipient: "U_7"}, {Channel: notifier.ChannelWebhook}, {Address: "ann"}, {Address: "ann@example.co"},
				{Channel: notifier.ChannelSMS, Address: "ann@example.com"}, {State: notifier.StateRejected}, {Reason: notifier.ReasonRefused}, {Recipient: invalidText}, {Address: invalidText}, {State: "none"},
			} {
				w.wantFound(f)
			}
			if got := w.searchAllPages(notifier.Search{Limit: 10}); !slices.Contains(got, plain) || !slices.Contains(got, other) {
				w.Errorf("got %v, want %v and %v among them", got, plain, other)
			}
			w.accept(w.newIntent("newer", sendFirst, 1))
		}
	}},
	{"a device token matches in uppercase or lowercase", func(w *world) {
		token := strings.Repeat("Ab", 32)
		in := w.newIntent("k", sendFirst, 1)
		in.Deliveries[0].Address = notifier.Address{Value: token}
		id := w.accept(in)[0].ID
		w.wantFound(notifier.Filter{Address: strings.ToLower(token)}, id)
		w.wantFound(notifier.Filter{Address: strings.ToUpper(token)}, id)
	}},
	{"state and reason filters reflect receipts", func(w *world) {
		ids := map[notifier.State]notifier.ID{}
		for _, s := range []notifier.State{notifier.StateSent, delivered, rejected} {
			in := w.newIntent(string(s), sendFirst, 1)
			in.Lease = ledger.FirstLease{Owner: me, Count: 1}
			l := w.accept(in)[0].Leased[0]
			w.complete(me, w.sentCompletion(l.LeaseID()))
			ids[s] = l.ID.Notification
			if s != notifier.StateSent {
				w.wantFound(notifier.Filter{State: s})
				w.storeReceipt(newReceipt(l.ID, "p-1", s, map[notifier.State]notifier.Reason{rejected: notifier.ReasonInvalidAddress}[s]))
			}
		}
		for s, id := range ids {
			w.wantFound(notifier.Filter{State: s}, id)
		}
		w.wantFound(notifier.Filter{Reason: notifier.ReasonInvalidAddress}, ids[rejected])
		w.wantFound(notifier.Filter{State: rejected, Reason: refusedBy})
	}},
	{"a wait reason also finds the deliveries that a receipt ended with it", func(w *world) {
		const reason = notifier.ReasonThrottled
		lease := func(key string) ledger.Leased {
			in := w.newIntent(key, sendFirst, 1)
			in.Lease = ledger.FirstLease{Owner: me, Count: 1}
			return w.accept(in)[0].Leased[0]
		}
		ended := lease("ended")
		w.complete(me, w.sentCompletion(ended.LeaseID()))
		w.storeReceipt(newReceipt(ended.ID, "p-1", rejected, reason))
		waiting := lease("waiting")
		w.returnLease(me, ledger.Return{LeaseID: waiting.LeaseID(), Reason: reason, After: time.Minute})

		w.wantFound(notifier.Filter{Reason: reason}, waiting.ID.Notification, ended.ID.Notification)
		w.wantFound(notifier.Filter{Reason: reason, State: rejected}, ended.ID.Notification)
		w.wantFound(notifier.Filter{Reason: reason, State: notifier.StatePending}, waiting.ID.Notification)
		w.wantFound(notifier.Filter{Reason: reason, Unfinished: true}, waiting.ID.Notification)
		w.wantFound(notifier.Filter{Reason: notifier.ReasonBadCredentials})
	}},
	{"the filter for unknown omits a delivery that was later confirmed as sent", func(w *world) {
		l := w.acceptAndExpirePermit()
		id := l.ID.Notification
		w.wantFound(notifier.Filter{State: notifier.StateUnknown}, id)
		w.wantFound(notifier.Filter{Reason: notifier.ReasonWorkerLost}, id)
		w.storeEvidence(me, lateSentEvidence(&l, w.clock.Now()))
		w.wantFound(notifier.Filter{State: notifier.StateUnknown})
		w.wantFound(notifier.Filter{Reason: notifier.ReasonWorkerLost})
		w.wantFound(notifier.Filter{State: notifier.StateSent}, id)
	}},
	{"the account filter matches a notification with any delivery on that account", func(w *world) {
		in := w.newIntent("blog", sendFirst, 2)
		in.Deliveries[1].Lane.Account = "blog"
		both, shop := w.accept(in)[0].ID, w.acceptPending(sendFirst).Notification
		w.wantFound(notifier.Filter{Account: lane.Account}, shop, both)
		w.wantFound(notifier.Filter{Account: "blog"}, both)
		w.wantFound(notifier.Filter{Account: "blog", Channel: lane.Channel, State: notifier.StatePending}, both)
		w.wantFound(notifier.Filter{Account: "none"})
	}},
	{"the filter on finish times includes its start and excludes its end", func(w *world) {
		var ids []notifier.ID
		var at []time.Time
		for i := range 3 {
			w.acceptPending(sendFirst) // an unfinished one must not match
			ids, at = append(ids, w.acceptAndComplete(strconv.Itoa(i), notifier.StateUnknown, notifier.ReasonTimeOut).ID.Notification), append(at, w.clock.Now())
			w.advanceClock(time.Hour)
		}
		w.wantFound(notifier.Filter{EndedSince: at[1]}, ids[2], ids[1])
		w.wantFound(notifier.Filter{EndedSince: at[1].Add(time.Microsecond)}, ids[2])
		w.wantFound(notifier.Filter{EndedUntil: at[1]}, ids[0])
		w.wantFound(notifier.Filter{EndedSince: at[0], EndedUntil: at[2], State: notifier.StateUnknown}, ids[1], ids[0])
		w.wantFound(notifier.Filter{EndedSince: at[0], State: notifier.StatePending})
	}},
	{"resolved and redriven deliveries can be excluded", func(w *world) {
		unknown := func(key string) notifier.DeliveryID {
			return w.acceptAndComplete(key, notifier.StateUnknown, notifier.ReasonTimeOut).ID
		}
		open, not, again := unknown("open"), unknown("not"), unknown("again")
		w.advanceClock(ledger.ResolveAfter)
		if _, err := w.resolve(not, false); err != nil {
			w.Fatal(err)
		}
		if _, err := w.tryRedrive(tenant, notifier.Redrive{ID: again, ExpiresAt: w.clock.Now().Add(time.Hour)}); err != nil {
			w.Fatal(err)
		}
		w.wantFound(notifier.Filter{State: notifier.StateUnknown}, again.Notification, not.Notification, open.Notification)
		w.wantFound(notifier.Filter{State: notifier.StateUnknown, Unhandled: true}, open.Notification)
	}},
	{"notifications accepted during paging do not shift later pages", func(w *world) {
		ids := w.acceptMany(5)
		s := notifier.Search{Limit: 2}
		for from := 0; from < len(ids); from += 2 {
			got := w.searchPage(s)
			wantEqual(w, "page", got.IDs, ids[from:min(from+2, len(ids))])
			w.acceptMany(3)
			s.Before = got.Next
		}
	}},
	{"paging neither skips nor repeats notifications with equal times", func(w *world) {
		in := make([]ledger.Intent, 20)
		for i := range in {
			in[i] = w.newIntent(strconv.Itoa(i), sendFirst, 1+i%3)
		}
		var ids []notifier.ID
		for _, s := range w.accept(in...) {
			ids = append(ids, s.ID)
		}
		slices.SortFunc(ids, func(a, b notifier.ID) int { return slices.Compare(b[:], a[:]) })
		for range 2 {
			for _, f := range []notifier.Filter{{}, {Recipient: "u_42"}, {State: notifier.StatePending}, {Channel: lane.Channel}} {
				for _, limit := range []int{1, 3, 19, 20, 21} {
					wantEqual(w, "found", w.searchAllPages(notifier.Search{Filter: f, Limit: limit}), ids)
				}
			}
			w.advanceClock(indexedAfter)
			w.sweep(false)
		}
	}},
	{"since is inclusive and until is exclusive", func(w *world) {
		var ids []notifier.ID
		var at []time.Time
		for range 3 {
			at = append(at, w.clock.Now())
			ids = append(w.acceptMany(1), ids...)
			w.advanceClock(time.Microsecond)
		}
		for range 2 {
			for _, who := range []string{"", "u_42"} {
				w.wantFound(notifier.Filter{Recipient: who, Since: at[1]}, ids[0], ids[1])
				w.wantFound(notifier.Filter{Recipient: who, Since: at[1].Add(1)}, ids[0])
				w.wantFound(notifier.Filter{Recipient: who, Until: at[1]}, ids[2])
				w.wantFound(notifier.Filter{Recipient: who, Until: at[1].Add(1)}, ids[1], ids[2])
				w.wantFound(notifier.Filter{Recipient: who, Since: at[1], Until: at[2]}, ids[1])
				w.wantFound(notifier.Filter{Recipient: who, Since: at[1], Until: at[1]})
			}
			w.advanceClock(indexedAfter)
			w.sweep(false)
		}
	}},
	{"a search returns no notifications of other tenants", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		in.Tenant = "other"
		id := w.accept(in)[0].ID
		for _, f := range []notifier.Filter{{}, {Recipient: in.Recipient}, {Address: in.Deliveries[0].Address.Value}, {State: notifier.StatePending}, {Type: in.Type}} {
			w.wantFound(f)
			wantEqual(w, "found by its own tenant", w.searchAllPages(notifier.Search{Tenant: "other", Filter: f, Limit: 5}), []notifier.ID{id})
		}
	}},
	{"type patterns limit a search to the matching types", func(w *world) {
		invoice := w.newIntent("k", sendFirst, 1)
		invoice.Type = "invoice"
		shipped, id := w.acceptMany(1), w.accept(invoice)[0].ID
		for pattern, want := range map[string][]notifier.ID{"order_*": shipped, "inv*": {id}, "none_*": nil} {
			wantEqual(w, pattern, w.searchAllPages(notifier.Search{Types: []string{pattern}, Limit: 5}), want)
		}
		wantEqual(w, "one type of others", w.searchAllPages(notifier.Search{Types: []string{"order_*"}, Filter: notifier.Filter{Type: "invoice"}, Limit: 5}), nil)
	}},
	{"the reason filter matches the reason that the API reports", func(w *world) {
		id := w.acceptPending(sendFirst).Notification
		s := notifier.Search{Filter: notifier.Filter{Reason: notifier.ReasonPaused}, Limit: 5}
		wantEqual(w, "found", w.searchAllPages(s), nil)
		s.Show = func(n *notifier.Notification) {
			for i := range n.Deliveries {
				if d := &n.Deliveries[i]; n.Type == "order_shipped" && n.Order == sendFirst && n.Tenant == tenant && d.Account == lane.Account && d.Reason == notifier.ReasonDue {
					d.Reason = notifier.ReasonPaused
				}
			}
		}
		wantEqual(w, "found as it is shown", w.searchAllPages(s), []notifier.ID{id})
		s.Reason = notifier.ReasonDue
		wantEqual(w, "found as it is stored", w.searchAllPages(s), nil)
	}},
}
