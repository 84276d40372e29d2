package ledgertest

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/waiting"
)

var readRows = []row{
	{"a claim_first provider call in flight counts as possibly delivered", func(w *world) {
		claim := w.acceptLeased(claimFirst)
		w.wantState(claim.ID, notifier.StateSending, notifier.ReasonNone, 0) // no call is possible without a permit
		if !w.permit(me, claim.LeaseID()) {
			w.Fatal("no permit")
		}
		w.wantState(claim.ID, notifier.StateSending, notifier.ReasonNone, 1)
		w.returnLease(me, ledger.Return{LeaseID: claim.LeaseID(), Unsent: true, Reason: notifier.ReasonBackoff, After: time.Hour})
		w.wantState(claim.ID, notifier.StatePending, notifier.ReasonBackoff, 0)
	}},
	{"a leased send_first delivery counts as possibly delivered", func(w *world) {
		send := w.acceptLeased(sendFirst)
		w.wantState(send.ID, notifier.StateSending, notifier.ReasonNone, 1)
		w.complete(me, w.sentCompletion(send.LeaseID()))
		w.wantState(send.ID, notifier.StateSent, notifier.ReasonNone, 1)
	}},
	{"a notification is returned as it was accepted, with redacted addresses", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		in.SendAt = w.clock.Now().Add(time.Minute)
		id := w.accept(in)[0].ID
		at := in.SendAt
		wantEqual(w, "notification", w.readNotification(id), &notifier.Notification{
			ID: id, Tenant: tenant, Key: "k", Type: in.Type, Recipient: in.Recipient, State: notifier.StatePending,
			Counts: map[notifier.State]int{notifier.StatePending: 1}, Order: sendFirst, PolicyVersion: in.PolicyVersion,
			AcceptedAt: w.clock.Now(), SendAt: in.SendAt, ExpiresAt: in.ExpiresAt,
			Deliveries: []notifier.DeliveryState{{
				ID: notifier.DeliveryID{Notification: id}, Channel: lane.Channel, Account: lane.Account,
				Address: notifier.Redact(in.Deliveries[0].Address.Value), State: notifier.StatePending, Reason: notifier.ReasonScheduled,
				NextAttemptAt: &at, CollapseID: "order-42",
			}},
		})
		if strings.Contains(w.readNotification(id).Deliveries[0].Address, in.Deliveries[0].Address.Value) {
			w.Error("the address is readable")
		}
	}},
	{"only an SMS reports its segments", func(w *world) {
		in := w.newIntent("k", sendFirst, 2)
		in.Deliveries[1].Lane.Channel = notifier.ChannelSMS
		for i := range in.Deliveries {
			in.Deliveries[i].Content = json.RawMessage(`{"text":"a","encoding":"GSM-7","segments":3}`)
		}
		id := w.accept(in)[0].ID
		if d := w.readNotification(id).Deliveries; d[0].Segments != 0 || d[1].Segments != 3 {
			w.Errorf("got %d and %d segments, want 0 and 3", d[0].Segments, d[1].Segments)
		}
		w.lease(2, me)
		if d := w.readNotification(id).Deliveries; d[1].Segments != 3 {
			w.Errorf("leased: got %d segments, want 3", d[1].Segments)
		}
	}},
	{"reading by idempotency key returns the same notification as reading by ID", func(w *world) {
		id := w.acceptPending(sendFirst)
		n, err := w.l.ByKey(w.ctx, tenant, "k")
		if err != nil {
			w.Fatal(err)
		}
		wantEqual(w, "notification", n, w.readNotification(id.Notification))
	}},
	{"another tenant's notification, a nonexistent ID and an unused key are not found", func(w *world) {
		id := w.acceptPending(sendFirst).Notification
		if _, err := w.l.Notification(w.ctx, "other", id); !isNotFound(err) {
			w.Errorf("another tenant's: got %v", err)
		}
		if _, err := w.l.Notification(w.ctx, tenant, notifier.ID{1}); !isNotFound(err) {
			w.Errorf("unknown: got %v", err)
		}
		if _, err := w.l.ByKey(w.ctx, "other", "k"); !isNotFound(err) {
			w.Errorf("another tenant's key: got %v", err)
		}
		if _, err := w.l.ByKey(w.ctx, tenant, invalidText); !isNotFound(err) {
			w.Errorf("a key that is no text: got %v", err)
		}
		if _, err := w.l.ByKey(w.ctx, tenant, "other"); !isNotFound(err) {
			w.Errorf("unknown key: got %v", err)
		}
	}},
	{"a notification is pending until all deliveries finish, and then has their best state", func(w *world) {
		id := w.accept(w.newIntent("k", sendFirst, 3))[0].ID
		l := w.lease(3, me)
		w.complete(me, w.sentCompletion(l[0].LeaseID()))
		w.complete(me, ledger.Completion{LeaseID: l[1].LeaseID(), State: notifier.StateSuppressed, Reason: notifier.ReasonCapped})
		n := w.readNotification(id)
		wantEqual(w, "counts", n.Counts, map[notifier.State]int{notifier.StateSent: 1, notifier.StateSuppressed: 1, notifier.StateSending: 1})
		if n.State != notifier.StatePending {
			w.Errorf("got %q while one is open, want pending", n.State)
		}
		w.complete(me, ledger.Completion{LeaseID: l[2].LeaseID(), State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed})
		if n := w.readNotification(id); n.State != notifier.StateSent {
			w.Errorf("got %q, want sent", n.State)
		}
	}},
	{"the backlog is counted by channel, state and reason", func(w *world) {
		email := lane
		email.Channel = notifier.ChannelEmail
		now := w.clock.Now()
		later, mail := w.newIntent("later", sendFirst, 1), w.newIntent("mail", sendFirst, 2)
		later.SendAt = now.Add(time.Minute)
		mail.Deliveries[0].Lane, mail.Deliveries[1].Lane = email, email
		w.accept(w.newIntent("a", claimFirst, 1), w.newIntent("b", sendFirst, 1), later, mail)
		l := w.lease(2, me)
		w.permit(me, l[0].LeaseID())
		w.returnLease(me, ledger.Return{LeaseID: l[1].LeaseID(), Reason: notifier.ReasonBreaker, After: time.Minute})
		w.advanceClock(permitFor)
		w.sweep(false)
		w.accept(w.newIntent("c", claimFirst, 1))
		w.leaseOnlyDue(me)
		got, err := w.l.Backlog(w.ctx)
		if err != nil {
			w.Fatal(err)
		}
		wantEqual(w, "backlog", got, []ledger.Backlog{
			{Channel: lane.Channel, State: notifier.StatePending, Reason: notifier.ReasonBreaker, Count: 1},
			{Channel: lane.Channel, State: notifier.StatePending, Reason: notifier.ReasonScheduled, Count: 1},
			{Channel: lane.Channel, State: notifier.StateSending, Count: 1},
			{Channel: lane.Channel, State: notifier.StateUnknown, Reason: notifier.ReasonWorkerLost, Count: 1},
			{Channel: email.Channel, State: notifier.StatePending, Reason: notifier.ReasonDue, Count: 2, OldestDue: now},
		})
	}},
	{"a retry that waits for any reason counts as waiting for its account, and is due on time", func(w *world) {
		reasons := []notifier.Reason{notifier.ReasonBackoff, notifier.ReasonLiveCheck, notifier.ReasonRetryHeld, notifier.ReasonRetryBudget,
			notifier.ReasonRetryCounter, notifier.ReasonLedgerError, notifier.ReasonClaimHeld}
		w.accept(w.newIntent("k", sendFirst, len(reasons)))
		leased := w.lease(len(reasons), me)
		for i, reason := range reasons {
			w.returnLease(me, ledger.Return{LeaseID: leased[i].LeaseID(), Reason: reason, After: time.Minute})
			w.wantState(leased[i].ID, notifier.StatePending, reason, 0)
			found := w.searchAllPages(notifier.Search{Filter: notifier.Filter{Reason: reason}, Limit: 5})
			wantEqual(w, "found by "+string(reason), found, []notifier.ID{leased[i].ID.Notification})
		}
		counts, err := w.l.CountWaiting(w.ctx, lane.Channel, lane.Account)
		if err != nil {
			w.Fatal(err)
		}
		wantEqual(w, "counts", counts, []waiting.Count{{Tenant: tenant, Type: "order_shipped", Deliveries: int64(len(reasons))}})
		w.advanceClock(time.Minute)
		for _, l := range leased {
			w.wantState(l.ID, notifier.StatePending, notifier.ReasonDue, 0)
		}
		wantEqual(w, "leases", len(w.lease(len(reasons), me)), len(reasons))
	}},
	{"the deliveries that wait for an account are counted by tenant and type", func(w *world) {
		w.accept(w.newIntent("tried", sendFirst, 4))
		l := w.lease(4, me) // the last one stays in flight
		w.returnLease(me, ledger.Return{LeaseID: l[0].LeaseID(), Reason: notifier.ReasonBackoff, After: time.Hour})
		w.returnLease(me, ledger.Return{LeaseID: l[1].LeaseID(), Reason: notifier.ReasonQuietHours, After: time.Hour})
		w.returnLease(me, ledger.Return{LeaseID: l[2].LeaseID(), Reason: notifier.ReasonQuietHours, After: time.Second})
		scheduled := w.newIntent("scheduled", sendFirst, 1)
		scheduled.SendAt = w.clock.Now().Add(time.Minute)
		code := w.newIntent("code", sendFirst, 2)
		code.Type = "login_code"
		code.Deliveries[0].Lane.Priority = notifier.PriorityHigh
		code.Deliveries[1].Lane.Account = "other"
		foreign := w.newIntent("foreign", sendFirst, 1)
		foreign.Tenant = "zoo"
		w.accept(scheduled, code, foreign)
		w.advanceClock(2 * time.Second)
		got, err := w.l.CountWaiting(w.ctx, lane.Channel, lane.Account)
		if err != nil {
			w.Fatal(err)
		}
		wantEqual(w, "counts", got, []waiting.Count{
			{Tenant: tenant, Type: "login_code", Deliveries: 1},
			{Tenant: tenant, Type: "order_shipped", Deliveries: 3},
			{Tenant: "zoo", Type: "order_shipped", Deliveries: 1},
		})
	}},
	{"only attempts that have long been in flight are slow", func(w *world) {
		w.accept(w.newIntent("hung", sendFirst, 3))
		began := w.clock.Now()
		w.returnLease(me, ledger.Return{LeaseID: w.lease(3, me)[0].LeaseID(), Reason: notifier.ReasonBackoff, After: time.Hour})
		w.advanceClock(2 * time.Second)
		w.accept(w.newIntent("recent", sendFirst, 2))
		w.lease(1, me)
		got, err := w.l.CountSlow(w.ctx, time.Second)
		w.noError(err)
		wantEqual(w, "counts", got, []waiting.Slow{
			{Tenant: tenant, Type: "order_shipped", Channel: string(lane.Channel), Account: lane.Account, Deliveries: 2, Since: began},
		})
	}},
	{"unknown outcomes are counted by type, with the time of the oldest", func(w *world) {
		first := w.acceptAndExpirePermit()
		ended := w.clock.Now()
		w.advanceClock(time.Minute)
		w.accept(w.newIntent("second", claimFirst, 1))
		w.permit(me, w.lease(1, me)[0].LeaseID())
		w.advanceClock(permitFor)
		w.sweep(false)
		got, err := w.l.Unknowns(w.ctx)
		if err != nil {
			w.Fatal(err)
		}
		wantEqual(w, "unknowns", got, []ledger.Unknowns{{Type: first.Type, Count: 2, Oldest: ended}})
	}},
	{"an unknown outcome that is later confirmed as sent leaves the backlog", func(w *world) {
		l := w.acceptAndExpirePermit()
		defer func() {
			if got, err := w.l.Unknowns(w.ctx); err != nil || len(got) != 0 {
				w.Errorf("got %+v, %v; want none", got, err)
			}
		}()
		w.storeEvidence(me, lateSentEvidence(&l, w.clock.Now()))
		if got, err := w.l.Backlog(w.ctx); err != nil || len(got) != 0 {
			w.Errorf("got %+v, %v; want none", got, err)
		}
	}},
	{"the backlog counts an elapsed wait as due, except a wait for a circuit breaker", func(w *world) {
		w.accept(w.newIntent("a", sendFirst, 2))
		l := w.lease(2, me)
		w.returnLease(me, ledger.Return{LeaseID: l[0].LeaseID(), Reason: notifier.ReasonBackoff, After: time.Minute})
		w.returnLease(me, ledger.Return{LeaseID: l[1].LeaseID(), Reason: notifier.ReasonBreaker, After: time.Minute})
		w.advanceClock(time.Minute)
		w.wantState(l[0].ID, notifier.StatePending, notifier.ReasonDue, 0)
		w.wantState(l[1].ID, notifier.StatePending, notifier.ReasonBreaker, 0)
	}},
}
