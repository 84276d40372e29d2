package ledgertest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// createFanout creates a fan-out and returns the record that the ledger should hold if the key is new.
func (w *world) createFanout(key, typ string) fanout.Fanout {
	w.Helper()
	f := fanout.Fanout{ID: fanout.ID(tenant, key), Tenant: tenant, Key: key, Type: typ, Fingerprint: []byte(typ)}
	wantEqual(w, "create", w.l.CreateFanout(w.ctx, &f, time.Hour), nil)
	f.CreatedAt, f.ClosesAt = w.clock.Now(), w.clock.Now().Add(time.Hour)
	return f
}

func (w *world) addMember(id, recipient string, deliveries int) notifier.ID {
	in := w.newIntent(fanout.MemberKey(id, recipient), sendFirst, deliveries)
	for i := range in.Deliveries {
		in.Deliveries[i].Terms.Fanout = true
	}
	return w.accept(in)[0].ID
}

func (w *world) countFanout(tenant, id string) map[notifier.State]int {
	w.Helper()
	return w.readProgress(tenant, id).Counts
}

func (w *world) readProgress(tenant, id string) fanout.Progress {
	w.Helper()
	pages, err := w.l.FanoutPages(w.ctx, tenant, id)
	w.noError(err)
	total := fanout.Progress{Counts: map[notifier.State]int{}}
	for _, page := range pages {
		counted, err := page(w.ctx)
		w.noError(err)
		total.Add(counted)
	}
	return total
}

// generateMembers accepts a batch that mixes the members of some fan-outs, and gives their deliveries random outcomes,
// receipts and operator actions. It appends the members' IDs to those of their fan-out.
func (h *history) generateMembers(members map[string][]notifier.ID, fanouts ...string) {
	intents := make([]ledger.Intent, 12)
	for i := range intents {
		h.n++
		in := h.newIntent(fanout.MemberKey(pickRandom(h, fanouts...), strconv.Itoa(h.n)), sendFirst, pickRandom(h, 1, 1, 2, 3))
		in.KeepFor = 7 * 24 * time.Hour // a member is counted only while its key is retained
		for j := range in.Deliveries {
			in.Deliveries[j].Lane.Channel = notifier.ChannelEmail
			in.Deliveries[j].Terms.Copy = j > 0 && h.rand.IntN(3) == 0
		}
		switch h.rand.IntN(10) {
		case 0:
			in.SendAt = h.clock.Now().Add(time.Minute)
		case 1: // due
		default:
			in.Lease = ledger.FirstLease{Owner: me, Count: len(in.Deliveries)}
		}
		intents[i] = in
	}
	for i, s := range h.accept(intents...) {
		id, _ := fanout.OfMember(intents[i].Key)
		members[id] = append(members[id], s.ID)
		for j := range s.Leased {
			h.endRandomly(&s.Leased[j])
			h.actRandomly(s.Leased[j].ID)
		}
	}
}

// actRandomly may apply an operator's action. The delivery's state often forbids that action.
func (h *history) actRandomly(id notifier.DeliveryID) {
	var err error
	switch h.rand.IntN(10) {
	case 0:
		h.cancel(id)
	case 1:
		_, err = h.redrive(id)
	case 2:
		_, err = h.resolve(id, h.rand.IntN(2) == 0)
	}
	if _, rejected := errors.AsType[*notifier.Error](err); !rejected {
		h.noError(err)
	}
}

// generateMemberWithReceipts adds a member whose own account or backup account ends its delivery, and stores
// receipts from either account.
func (h *history) generateMemberWithReceipts(fanoutID string) (member notifier.ID, description string) {
	in := h.newIntent(fanout.MemberKey(fanoutID, "ann"), sendFirst, 1)
	in.Deliveries[0].Lane = pickRandom(h, lane, smsLane)
	member = h.accept(in)[0].ID
	owner := pickRandom(h, me, me.Via("backup"))
	leased, err := h.l.Lease(h.ctx, in.Deliveries[0].Lane, 1, owner)
	h.noError(err)
	done := h.sentCompletion(leased[0].LeaseID())
	done.Attempt.ProviderID = pickRandom(h, "", "p-1")
	done.State = pickRandom(h, notifier.StateSent, notifier.StateUnknown, notifier.StateDead, rejected)
	if done.State != notifier.StateSent {
		done.Reason = notifier.ReasonReplyLost
		done.Attempt.Outcome = notifier.OutcomeUnknown
	}
	h.complete(owner, done)
	description = fmt.Sprintf("%s %s by %s as %q", leased[0].Lane.Channel, done.State, owner, done.Attempt.ProviderID)
	for range 2 + h.rand.IntN(2) {
		h.advanceClock(2 * time.Second)
		r := newReceipt(done.ID, pickRandom(h, "", "p-1", "p-2"), pickRandom(h, notifier.StateSent, delivered, rejected), noReason)
		reporter := ledger.Owner(r.ProviderID + pickRandom(h, "", "@", "@backup"))
		h.storeEvidence(reporter, ledger.ReceiptEvidence(&r))
		description += fmt.Sprintf(", %s for %q", r.State, reporter)
	}
	return member, description
}

var fanoutRows = []row{
	{"a fan-out's counts match the states of its members, after random outcomes", func(w *world) {
		h := &history{world: w, rand: rand.New(rand.NewPCG(1, 3))}
		a, b := w.createFanout("a", "digest").ID, w.createFanout("b", "digest").ID
		members := map[string][]notifier.ID{}
		compare := func() {
			for id, ids := range members {
				want := map[notifier.State]int{}
				for _, member := range ids {
					want[w.readNotification(member).State]++
				}
				wantEqual(w, "counts", w.countFanout(tenant, id), want)
			}
		}
		for _, pause := range []time.Duration{time.Millisecond, 24 * time.Hour, time.Second} {
			h.generateMembers(members, a, a, b)
			w.acceptMany(40)
			w.advanceClock(time.Millisecond)
			h.generateMembers(members, a, b)
			compare()
			w.advanceClock(pause)
		}
		w.advanceClock(expiry)
		w.sweep(true)
		w.expire()
		compare()
	}},
	{"a failure receipt counts only if it is about the member's last remaining message", func(w *world) {
		type receipt struct {
			message, account string
			state            notifier.State
		}
		for name, c := range map[string]struct {
			receipts []receipt
			want     notifier.State
		}{
			"failed":                   {[]receipt{{"p-1", "", rejected}}, rejected},
			"no message ID":            {[]receipt{{"", "", rejected}}, rejected},
			"own account":              {[]receipt{{"p-1", "@", rejected}}, rejected},
			"sent, then failed":        {[]receipt{{"p-1", "", notifier.StateSent}, {"p-1", "", rejected}}, rejected},
			"delivered, then failed":   {[]receipt{{"p-1", "", delivered}, {"p-1", "", rejected}}, rejected},
			"failed, then delivered":   {[]receipt{{"p-1", "", rejected}, {"p-1", "", delivered}}, delivered},
			"another message failed":   {[]receipt{{"p-2", "", rejected}}, notifier.StateSent},
			"another message was sent": {[]receipt{{"p-2", "", notifier.StateSent}, {"p-1", "", rejected}}, notifier.StateSent},
			"backup account":           {[]receipt{{"", "@backup", rejected}}, notifier.StateSent},
		} {
			f := w.createFanout(name, "digest")
			id := notifier.DeliveryID{Notification: w.addMember(f.ID, "ann", 1)}
			w.complete(me, w.sentCompletion(w.leaseID(me)))
			for _, r := range c.receipts {
				w.advanceClock(2 * time.Second)
				stored := newReceipt(id, r.message, r.state, "")
				w.storeEvidence(ledger.Owner(r.message+r.account), ledger.ReceiptEvidence(&stored))
			}
			wantEqual(w, name, w.countFanout(tenant, f.ID), map[notifier.State]int{c.want: 1})
			wantEqual(w, name+": timeline", w.readNotification(id.Notification).State, c.want)
		}
	}},
	{"a fan-out's counts match the states of its members, after random receipts from two accounts", func(w *world) {
		h := &history{world: w, rand: rand.New(rand.NewPCG(1, 4))}
		for i := range 150 {
			f := w.createFanout(strconv.Itoa(i), "digest")
			member, description := h.generateMemberWithReceipts(f.ID)
			wantEqual(w, description, w.countFanout(tenant, f.ID), map[notifier.State]int{w.readNotification(member).State: 1})
		}
	}},
	{"the outcome of a redrive counts for its member", func(w *world) {
		f := w.createFanout("a", "digest")
		for _, recipient := range []string{"ann", "bob"} {
			id := notifier.DeliveryID{Notification: w.addMember(f.ID, recipient, 1)}
			w.complete(me, rejectedCompletion(w.leaseID(me), refusedBy))
			_, err := w.redrive(id)
			w.noError(err)
			w.complete(me, w.sentCompletion(w.leaseID(me)))
		}
		wantEqual(w, "counts", w.countFanout(tenant, f.ID), map[notifier.State]int{notifier.StateSent: 2})
	}},
	{"a copy that arrived does not count for its member", func(w *world) {
		f := w.createFanout("a", "digest")
		for _, isCopy := range []bool{true, false} {
			in := w.newIntent(fanout.MemberKey(f.ID, strconv.FormatBool(isCopy)), sendFirst, 2)
			in.Deliveries[0].Lane.Channel = notifier.ChannelEmail
			in.Deliveries[1].Lane.Channel = notifier.ChannelEmail
			in.Deliveries[1].Terms.Copy = isCopy
			in.Lease = ledger.FirstLease{Owner: me, Count: 2}
			leased := w.accept(in)[0].Leased
			w.complete(me, rejectedCompletion(leased[0].LeaseID(), refusedBy))
			w.complete(me, w.sentCompletion(leased[1].LeaseID()))
		}
		wantEqual(w, "counts", w.countFanout(tenant, f.ID), map[notifier.State]int{notifier.StateRejected: 1, notifier.StateSent: 1})
	}},
	{"creating or cancelling a fan-out again does not change the stored record", func(w *world) {
		a := w.createFanout("a", "digest")
		w.advanceClock(time.Second)
		w.createFanout("a", "other")
		b := w.createFanout("b", "digest")
		a.CancelledAt, a.CancelledBy, a.CancelledWhy = w.clock.Now(), "ann", "typo"
		for _, by := range []string{"ann", "bob"} {
			wantEqual(w, "cancel", w.l.CancelFanout(w.ctx, tenant, a.ID, notifier.Cancellation{Reason: notifier.ReasonCaller, By: by, Why: "typo"}), nil)
			wantEqual(w, "cancel as another tenant", w.l.CancelFanout(w.ctx, "stranger", b.ID, notifier.Cancellation{Reason: notifier.ReasonCaller}), nil)
			w.advanceClock(time.Second)
		}
		recent, err := w.l.RecentFanouts(w.ctx, tenant, 10)
		wantEqual(w, "error", err, nil)
		wantEqual(w, "recent", recent, []fanout.Fanout{b, a})
		for owner, want := range map[string]*fanout.Fanout{tenant: &a, "stranger": nil} {
			got, err := w.l.Fanout(w.ctx, owner, a.ID)
			wantEqual(w, "error", err, nil)
			wantEqual(w, "fan-out of "+owner, got, want)
		}
	}},
	{"deliveries leased after their fan-out was cancelled are marked as cancelled", func(w *world) {
		a, b := w.createFanout("a", "digest"), w.createFanout("b", "digest")
		want := map[notifier.ID]notifier.Reason{w.addMember(a.ID, "before", 1): notifier.ReasonOperator}
		wantEqual(w, "cancel", w.l.CancelFanout(w.ctx, tenant, a.ID, notifier.Cancellation{Reason: notifier.ReasonOperator}), nil)
		want[w.addMember(a.ID, "after", 1)] = notifier.ReasonOperator
		want[w.addMember(b.ID, "before", 1)] = notifier.ReasonNone
		want[w.acceptPending(sendFirst).Notification] = notifier.ReasonNone
		got := map[notifier.ID]notifier.Reason{}
		for _, l := range w.lease(10, me) {
			if got[l.ID.Notification] = l.Cancelled; l.Cancelled != notifier.ReasonNone {
				w.complete(me, ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateCancelled, Reason: l.Cancelled})
				w.wantState(l.ID, notifier.StateCancelled, notifier.ReasonOperator, 0)
			}
		}
		wantEqual(w, "marks", got, want)
	}},
	{"a fan-out's counts and searches include only its own notifications", func(w *world) {
		f := w.createFanout("a", "digest")
		sent := w.addMember(f.ID, "ann", 1)
		w.complete(me, w.sentCompletion(w.leaseID(me)))
		cancelled, pending := w.addMember(f.ID, "bob", 1), w.addMember(f.ID, "cy", 2)
		w.cancel(notifier.DeliveryID{Notification: cancelled}, notifier.DeliveryID{Notification: pending})
		w.addMember(w.createFanout("b", "digest").ID, "ann", 1)
		w.accept(w.newIntent(f.ID+"-report", sendFirst, 1))

		wantEqual(w, "counts", w.countFanout(tenant, f.ID), map[notifier.State]int{notifier.StateSent: 1, notifier.StateCancelled: 1, notifier.StatePending: 1})
		wantEqual(w, "counts of another tenant", w.countFanout("stranger", f.ID), map[notifier.State]int{})
		first := min(fanout.MemberKey(f.ID, "ann"), fanout.MemberKey(f.ID, "bob"), fanout.MemberKey(f.ID, "cy"))
		for owner, want := range map[string]string{tenant: first, "stranger": ""} {
			got, err := w.l.FirstMemberKey(w.ctx, owner, f.ID)
			wantEqual(w, "error", err, nil)
			wantEqual(w, "first member of "+owner, got, want)
		}
		for filter, want := range map[notifier.Filter][]notifier.ID{
			{Fanout: f.ID}:                            {pending, cancelled, sent},
			{Fanout: f.ID, Unfinished: true}:          {pending},
			{Fanout: f.ID, State: notifier.StateSent}: {sent},
		} {
			page, err := w.l.Search(w.ctx, notifier.Search{Tenant: tenant, Filter: filter, Limit: 10})
			wantEqual(w, "error", err, nil)
			wantEqual(w, "search", page.IDs, want)
		}
	}},
	{"a fan-out's next send is the earliest of its members", func(w *world) {
		f := w.createFanout("staggered", "order_shipped")
		now := w.clock.Now()
		for i, delay := range []time.Duration{40 * time.Minute, 10 * time.Minute, 30 * time.Minute} {
			in := w.routedIntent(sendFirst, 1, 2)
			in.Key = fanout.MemberKey(f.ID, strconv.Itoa(i))
			in.SendAt = now.Add(delay)
			w.accept(in)
		}
		got := w.readProgress(tenant, f.ID)
		wantEqual(w, "next send", got.NextSend, now.Add(10*time.Minute))
		wantEqual(w, "active while all are scheduled", got.Active, false)
		w.addMember(f.ID, "due", 1)
		wantEqual(w, "active with a due member", w.readProgress(tenant, f.ID).Active, true)
	}},
}
