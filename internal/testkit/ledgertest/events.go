package ledgertest

import (
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/feed"
)

// feedWorld is a world in which the tenant has an event feed.
type feedWorld struct {
	*world
	keys int
}

func withFeed(test func(*feedWorld)) func(*world) {
	return func(w *world) {
		f := &feedWorld{world: w}
		f.mustSucceed(w.l.RegisterFeeds(w.ctx, []string{tenant}))
		test(f)
	}
}

func (w *feedWorld) mustSucceed(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *feedWorld) sendNotifications(tenant string, n int) {
	w.Helper()
	for range n {
		w.keys++
		in := w.newIntent(fmt.Sprint("k", w.keys), sendFirst, 1)
		in.Tenant = tenant
		w.accept(in)
		w.complete(me, w.sentCompletion(w.leaseID(me)))
	}
}

// publishAll publishes all pending events to the feed, in small batches.
func (w *feedWorld) publishAll() {
	w.Helper()
	for {
		n, err := w.l.PublishEvents(w.ctx, 2)
		if w.mustSucceed(err); n == 0 {
			return
		}
	}
}

func (w *feedWorld) readEvents(cursor string, limit int) notifier.EventPage {
	w.Helper()
	w.publishAll()
	page, err := w.l.Events(w.ctx, tenant, cursor, limit)
	w.mustSucceed(err)
	return page
}

func (w *feedWorld) wantEvents(cursor string, want ...string) {
	w.Helper()
	var got []string
	for _, e := range w.readEvents(cursor, 100).Events {
		text := fmt.Sprint(e.Sequence, " ", e.State)
		if e.Unsubscribed {
			text += " unsubscribed"
		}
		got = append(got, text)
	}
	wantEqual(w.world, "events", got, want)
}

func (w *feedWorld) wantCursorError(cursor string, code notifier.Code) {
	w.Helper()
	if _, err := w.l.Events(w.ctx, tenant, cursor, 1); store.ErrorCode(err) != code {
		w.Errorf("cursor %q: got %v, want %s", cursor, err, code)
	}
}

func (w *feedWorld) trimAndWantCount(limit, want int) {
	w.Helper()
	got, err := w.l.TrimEvents(w.ctx, limit)
	w.mustSucceed(err)
	wantEqual(w.world, "trimmed events", got, want)
}

func (w *feedWorld) leasePush() *feed.Push {
	w.Helper()
	w.publishAll()
	p, err := w.l.LeasePush(w.ctx, tenant, 3, leaseFor)
	w.mustSucceed(err)
	return p
}

func (w *feedWorld) feedStatus() feed.Status {
	w.Helper()
	s, err := w.l.FeedStatus(w.ctx)
	w.mustSucceed(err)
	return s
}

// wantPushDue checks that both the status and a lease report the next webhook as due, or as not due. It returns the lease.
func (w *feedWorld) wantPushDue(when string, want bool) *feed.Push {
	w.Helper()
	wantEqual(w.world, "leased "+when, w.feedStatus().Tenants[tenant].Leased, !want)
	p := w.leasePush()
	if got := p != nil; got != want {
		w.Fatalf("%s: got the lease %+v, want one: %t", when, p, want)
	}
	return p
}

// unsubscribe uses the unsubscribe link of a delivery, and returns the suppression's ID.
func (w *feedWorld) unsubscribe(tenant string, id notifier.DeliveryID) string {
	w.Helper()
	s, err := store.New(w.l).Unsubscribe(w.ctx, notifier.Suppression{Tenant: tenant, Address: notifier.Address{Value: "ann@example.com"},
		Channel: notifier.ChannelEmail, Type: "order_shipped", Cause: notifier.CauseUnsubscribe, By: notifier.ByRecipient}, id)
	w.mustSucceed(err)
	return s.ID
}

var eventRows = []row{
	{"an unsubscribe produces one event, and later events of the delivery are marked unsubscribed", withFeed(func(w *feedWorld) {
		l := w.acceptLeased(sendFirst)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		w.wantEvents("", "1 sent")
		w.advanceClock(time.Second)
		first := w.unsubscribe(tenant, l.ID)
		wantEqual(w.world, "suppression of a repeated click", w.unsubscribe(tenant, l.ID), first)
		wantEqual(w.world, "unpublished", w.feedStatus().Unpublished, true)
		page := w.readEvents("", 10)
		wantEqual(w.world, "events", page.Events[1:], []notifier.Event{{ID: page.NextCursor, Sequence: 2, At: w.clock.Now(), Notification: l.ID.Notification,
			Delivery: l.ID, Type: "order_shipped", Channel: lane.Channel, Account: lane.Account, State: notifier.StateSent, Unsubscribed: true,
			Key: "k", Recipient: "u_42", Address: "token-of-k-a"}})
		w.unsubscribe(tenant, l.ID)
		wantEqual(w.world, "unpublished", w.feedStatus().Unpublished, false)
		w.storeReceipt(newReceipt(l.ID, "p-1", delivered, noReason))
		w.wantEvents("", "1 sent", "2 sent unsubscribed", "3 delivered unsubscribed")

		w.unsuppress(first)
		w.unsubscribe(tenant, l.ID)
		w.wantEvents(page.NextCursor, "3 delivered unsubscribed", "4 delivered unsubscribed")
		w.erase(l.ID.Notification)
		for _, e := range w.readEvents("", 10).Events {
			wantEqual(w.world, "personal data after erasure", e.Recipient+e.Address, "")
		}
	})},
	{"the event for an unsubscribe is delayed until its delivery has finished", withFeed(func(w *feedWorld) {
		l := w.acceptLeased(sendFirst)
		w.unsubscribe(tenant, l.ID)
		w.wantEvents("")
		w.complete(me, w.sentCompletion(l.LeaseID()))
		w.wantEvents("", "1 sent", "2 sent unsubscribed")
	})},
	{"an unsubscribe is reported once even after retention deleted its delivery", withFeed(func(w *feedWorld) {
		deleted := notifier.DeliveryID{Notification: notifier.ID{1}}
		w.unsubscribe("unregistered", notifier.DeliveryID{Notification: notifier.ID{1}, Ordinal: 1})
		w.unsubscribe(tenant, deleted)
		page := w.readEvents("", 10)
		wantEqual(w.world, "events", page.Events, []notifier.Event{{ID: page.NextCursor, Sequence: 1, At: w.clock.Now(), Notification: deleted.Notification,
			Delivery: deleted, Type: "order_shipped", Channel: notifier.ChannelEmail, State: delivered, Unsubscribed: true}})
		w.advanceClock(2 * feed.Retention)
		w.mustSucceed(w.l.RegisterFeeds(w.ctx, []string{tenant}))
		w.trimAndWantCount(10, 1)
		w.unsubscribe(tenant, deleted)
		w.wantEvents("")
	})},
	{"an event includes the address only if the address is invalid", withFeed(func(w *feedWorld) {
		l := w.acceptLeased(sendFirst)
		w.wantEvents("")
		w.complete(me, w.sentCompletion(l.LeaseID()))
		sent := notifier.Event{Sequence: 1, At: w.clock.Now(), Notification: l.ID.Notification, Delivery: l.ID, Type: "order_shipped",
			Channel: lane.Channel, Account: lane.Account, State: notifier.StateSent, Key: "k", Recipient: "u_42"}
		w.advanceClock(time.Second)
		wantEqual(w.world, "publish lag", w.feedStatus().PublishLag, time.Second)
		sent.ID = w.readEvents("", 10).NextCursor
		w.storeReceipt(newReceipt(l.ID, "p-1", rejected, notifier.ReasonInvalidAddress))
		page, bounced := w.readEvents("", 10), sent
		bounced.ID, bounced.Sequence, bounced.At = page.NextCursor, 2, w.clock.Now()
		bounced.State, bounced.Reason, bounced.Address = rejected, notifier.ReasonInvalidAddress, "token-of-k-a"
		wantEqual(w.world, "events", page.Events, []notifier.Event{sent, bounced})
	})},
	{"a receipt or lookup produces an event only if it changes a finished delivery", withFeed(func(w *feedWorld) {
		l := w.acceptLeased(sendFirst)
		r := newReceipt(l.ID, "p-1", delivered, noReason)
		w.storeReceipt(r)
		w.wantEvents("")
		w.complete(me, w.sentCompletion(l.LeaseID()))
		w.wantEvents("", "1 delivered")
		w.storeReceipt(newReceipt(l.ID, "p-1", notifier.StateSent, noReason))
		w.wantEvents("", "1 delivered")
		r.Complaint = true
		w.storeReceipt(r)
		w.wantEvents("", "1 delivered", "2 delivered")
		wantEqual(w.world, "complaint", w.readEvents("", 10).Events[1].Complaint, true)
	})},
	{"sweeps, resolutions, redrives and cancellations produce events", withFeed(func(w *feedWorld) {
		unknown := w.acceptPermitted()
		w.sweep(true)
		w.publishAll()
		w.advanceClock(2 * time.Hour)
		_, err := w.resolve(unknown.ID, true)
		w.mustSucceed(err)
		w.publishAll()
		dead := w.acceptExhausted("dead", sendFirst)
		w.publishAll()
		w.cancel(w.mustRedrive(dead.ID))
		w.wantEvents("", "1 unknown", "2 sent", "3 dead", "4 cancelled")
		wantEqual(w.world, "key of the redrive", w.readEvents("", 10).Events[3].Key, "dead")
	})},
	{"tenants have separate feeds", withFeed(func(w *feedWorld) {
		w.mustSucceed(w.l.RegisterFeeds(w.ctx, []string{"bank"}))
		for _, name := range []string{"bank", tenant, "unregistered", tenant} {
			w.sendNotifications(name, 1)
		}
		w.wantEvents("", "1 sent", "2 sent")
		bank, err := w.l.Events(w.ctx, "bank", "", 10)
		w.mustSucceed(err)
		wantEqual(w.world, "events of the other tenant", len(bank.Events), 1)
		w.wantCursorError(bank.NextCursor, notifier.CodeCursorExpired)
	})},
	{"a cursor resumes the feed, and an invalid or expired cursor is rejected", withFeed(func(w *feedWorld) {
		start := w.readEvents(feed.Latest, 1).NextCursor
		w.sendNotifications(tenant, 3)
		first := w.readEvents(start, 2)
		last := w.readEvents(first.NextCursor, 1)
		wantEqual(w.world, "has more", []bool{first.HasMore, last.HasMore}, []bool{true, false})
		w.wantEvents(first.Events[0].ID, "2 sent", "3 sent")
		for _, cursor := range []string{feed.Latest, last.NextCursor} {
			wantEqual(w.world, "end of the feed", w.readEvents(cursor, 1), notifier.EventPage{NextCursor: last.NextCursor})
		}
		// A cursor with the wrong tag, such as one from before a restore, is rejected as expired.
		for sequence := range int64(5) {
			w.wantCursorError(feed.Position{Sequence: sequence, Tag: 1}.String(), notifier.CodeCursorExpired)
		}
		for _, cursor := range []string{"1", "evt_", start + "0", start[:30], "\x00", feed.Position{Sequence: -1}.String()} {
			w.wantCursorError(cursor, notifier.CodeInvalid)
		}
	})},
	{"deleting old events expires only the cursors that had not read them", withFeed(func(w *feedWorld) {
		w.sendNotifications(tenant, 3)
		all := w.readEvents("", 10).Events
		w.advanceClock(feed.Retention)
		w.trimAndWantCount(10, 0)
		w.advanceClock(time.Second)
		w.trimAndWantCount(2, 2)
		w.wantCursorError(all[0].ID, notifier.CodeCursorExpired)
		w.wantEvents(all[1].ID, "3 sent")
		w.wantEvents("", "3 sent")
		w.trimAndWantCount(2, 1)
		w.wantEvents(all[2].ID)
		wantEqual(w.world, "latest cursor", w.readEvents(feed.Latest, 1).NextCursor, all[2].ID)
	})},
	{"old events are kept while the event webhook is failing", withFeed(func(w *feedWorld) {
		w.sendNotifications(tenant, 4)
		w.mustSucceed(w.l.AckPush(w.ctx, w.leasePush()))
		w.advanceClock(2 * feed.Retention)
		w.mustSucceed(w.l.FailPush(w.ctx, w.leasePush(), "503", 0))
		w.trimAndWantCount(10, 3)
		w.wantEvents(w.leasePush().After.String(), "4 sent")
		w.advanceClock(2 * feed.Retention) // the webhook was removed from the configuration
		w.trimAndWantCount(10, 1)
	})},
	{"event webhooks continue after the clock is set back", withFeed(func(w *feedWorld) {
		w.sendNotifications(tenant, 4)
		w.mustSucceed(w.l.AckPush(w.ctx, w.leasePush()))
		w.advanceClock(-time.Second)
		w.wantPushDue("after an acknowledgement", true)
		w.advanceClock(-time.Hour)
		p := w.wantPushDue("after an abandoned lease", true)
		w.wantPushDue("during the new lease", false)
		w.mustSucceed(w.l.FailPush(w.ctx, p, "503", time.Second))
		w.advanceClock(-feed.LeaseHorizon)
		p = w.wantPushDue("after a failure", true)
		wantEqual(w.world, "position", p.After.Sequence, 3)
		w.mustSucceed(w.l.FailPush(w.ctx, p, "503", time.Second))
		w.wantPushDue("during the new backoff", false)
	})},
	{"an event webhook keeps its lease and its longest backoff when the clock is set back slightly", withFeed(func(w *feedWorld) {
		w.sendNotifications(tenant, 1)
		p := w.leasePush()
		w.advanceClock(-time.Second)
		w.wantPushDue("during the lease", false)
		w.mustSucceed(w.l.FailPush(w.ctx, p, "429", feed.MaxPushDelay))
		w.advanceClock(-time.Second)
		w.wantPushDue("during the backoff", false)
		w.advanceClock(feed.MaxPushDelay + time.Second)
		w.wantPushDue("after the backoff", true)
	})},
	{"events are captured, published and deleted after the clock is set back", withFeed(func(w *feedWorld) {
		l := w.acceptLeased(sendFirst)
		w.sendNotifications(tenant, 1)
		w.wantEvents("", "1 sent")
		w.advanceClock(-2 * time.Hour)
		w.mustSucceed(w.l.RegisterFeeds(w.ctx, []string{tenant}))
		w.complete(me, w.sentCompletion(l.LeaseID()))
		w.unsubscribe(tenant, l.ID)
		wantEqual(w.world, "unpublished", w.feedStatus().Unpublished, true)
		w.wantEvents("", "1 sent", "2 sent", "3 sent unsubscribed")
		w.trimAndWantCount(10, 0)
		w.advanceClock(feed.Retention + time.Second)
		w.trimAndWantCount(10, 3)
	})},
	{"the event webhook resends the same events until they are acknowledged", withFeed(func(w *feedWorld) {
		wantEqual(w.world, "lease without events", w.leasePush(), nil)
		w.sendNotifications(tenant, 2)
		lost := w.leasePush()
		w.sendNotifications(tenant, 4)
		w.mustSucceed(w.l.RenewPush(w.ctx, lost, 2*leaseFor))
		w.advanceClock(leaseFor)
		wantEqual(w.world, "lease while renewed", w.leasePush(), nil)
		w.advanceClock(leaseFor)
		failed := w.leasePush()
		w.mustSucceed(w.l.AckPush(w.ctx, lost))
		for range 2 {
			w.mustSucceed(w.l.FailPush(w.ctx, failed, "503", time.Second))
		}
		wantEqual(w.world, "status", w.feedStatus(), feed.Status{Capturing: true, Tenants: map[string]feed.PushStatus{
			tenant: {Pending: 6, PushLag: 2 * leaseFor, Leased: true, Failures: 1, LastError: "503"}}})
		wantEqual(w.world, "lease during the backoff", w.leasePush(), nil)
		w.advanceClock(time.Second)
		for _, want := range [][3]int{{0, 2, 1}, {2, 3, 0}, {5, 1, 0}} {
			p := w.leasePush()
			wantEqual(w.world, "position, count and failures", [3]int{int(p.After.Sequence), p.Count, p.Failures}, want)
			wantEqual(w.world, "position in the status", w.feedStatus().Tenants[tenant].PendingAfter, p.After.Sequence)
			w.mustSucceed(w.l.AckPush(w.ctx, p))
		}
		wantEqual(w.world, "status", w.feedStatus().Tenants[tenant], feed.PushStatus{})
	})},
}
