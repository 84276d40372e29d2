package ledgertest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

const giveUpAfter = 5 * time.Second

var smsLane = notifier.Lane{Channel: notifier.ChannelSMS, Account: "shop", Priority: notifier.PriorityNormal}

// routedIntent returns an intent with one delivery for each of hops, all in the default lane.
func (w *world) routedIntent(order notifier.Order, hops ...int) ledger.Intent {
	in := w.newIntent("routed", order, len(hops))
	for i, hop := range hops {
		t := &in.Deliveries[i].Terms
		if t.Hop, t.Fallback = hop, hop > 1; hop < slices.Max(hops) {
			t.GiveUpAfter = giveUpAfter
		}
	}
	return in
}

func (w *world) advanceRoute(id notifier.ID, paused route.Paused) route.Result {
	w.Helper()
	result, err := w.l.AdvanceRoutes(w.ctx, []notifier.ID{id}, route.Options{Paused: paused})
	if err != nil {
		w.Fatalf("advance: %v", err)
	}
	return result
}

// advanceClockAndRoutes lets d pass, advances the due routes as the sweep does, and returns their number.
func (w *world) advanceClockAndRoutes(d time.Duration) int {
	w.Helper()
	w.advanceClock(d)
	due, err := w.l.RoutesToAdvance(w.ctx, nil, 10)
	if err != nil {
		w.Fatalf("due routes: %v", err)
	}
	for _, id := range due {
		w.advanceRoute(id, nil)
		wantEqual(w, "repeated advance", w.advanceRoute(id, nil), route.Result{})
	}
	return len(due)
}

// wantRoute checks the "state/reason" of each delivery.
func (w *world) wantRoute(id notifier.ID, want ...string) {
	w.Helper()
	var got []string
	for _, d := range w.readNotification(id).Deliveries {
		got = append(got, strings.TrimSuffix(string(d.State)+"/"+string(d.Reason), "/"))
	}
	wantEqual(w, "deliveries", got, want)
}

// leaseAndPermit leases the only due delivery and, under claim_first, obtains its permit.
func (w *world) leaseAndPermit() ledger.LeaseID {
	w.Helper()
	l := w.leaseOnlyDue(me)
	if l.Order == claimFirst && !w.permit(me, l.LeaseID()) {
		w.Fatal("the permit was denied")
	}
	return l.LeaseID()
}

func rejectedCompletion(h ledger.LeaseID, reason notifier.Reason) ledger.Completion {
	return ledger.Completion{LeaseID: h, State: notifier.StateRejected, Reason: reason, Called: true,
		Attempt: ledger.Attempt{Outcome: notifier.OutcomeRejected, Reason: reason}}
}

const (
	hopDue     = "pending/due"
	hopWaiting = "pending/next_channel"
	hopGaveUp  = "suppressed/gave_up"
)

// routeOutcomeRows checks that a ledger loads the outcome and the terms that decide whether a route's second hop starts.
// Package route tests every outcome.
func routeOutcomeRows() (rows []row) {
	for _, c := range []struct {
		name                    string
		state                   notifier.State
		reason                  notifier.Reason
		atMostOnce, atLeastOnce string
	}{
		{"no fallback follows a successful send, unless its hop awaits a receipt", notifier.StateSent, "", hopGaveUp, hopGaveUp},
		{"no fallback follows a message that a frequency cap dropped", notifier.StateSuppressed, notifier.ReasonCapped, hopGaveUp, hopGaveUp},
		{"after a rejection that does not rule out delivery, the fallback starts only if the policy allows duplicates", notifier.StateRejected, notifier.ReasonRefused, hopGaveUp, hopDue},
		{"the fallback starts if an earlier release recorded the timeout of the first channel as a cancellation", notifier.StateCancelled, notifier.ReasonGaveUp, hopDue, hopDue},
	} {
		first := strings.TrimSuffix(string(c.state)+"/"+string(c.reason), "/")
		rows = append(rows, row{c.name, func(w *world) {
			check := func(in ledger.Intent, rule notifier.UnknownRule, want string) {
				w.Helper()
				in.Key = fmt.Sprint(in.Order, rule, in.Deliveries[0].Terms.AwaitReceipt)
				in.Deliveries[0].Terms.Unknown = rule
				in.Deliveries[1].Lane = smsLane
				id := w.accept(in)[0].ID
				w.complete(me, ledger.Completion{LeaseID: w.leaseAndPermit(), State: c.state, Reason: c.reason})
				w.advanceRoute(id, nil)
				w.wantRoute(id, first, want)
			}
			check(w.routedIntent(claimFirst, 1, 2), notifier.UnknownStop, c.atMostOnce)
			check(w.routedIntent(sendFirst, 1, 2), notifier.UnknownStop, c.atMostOnce)
			check(w.routedIntent(sendFirst, 1, 2), notifier.UnknownResendKeyed, c.atMostOnce) // no key window
			check(w.routedIntent(sendFirst, 1, 2), notifier.UnknownResend, c.atLeastOnce)
			check(w.routedIntent(sendFirst, 1, 2), notifier.UnknownLookup, c.atLeastOnce)
			awaiting := c.atLeastOnce
			if c.state == notifier.StateSent {
				awaiting = hopWaiting
			}
			check(w.awaitingIntent(1, 2), notifier.UnknownResend, awaiting)
		}})
	}
	return rows
}

// acceptRoute accepts a send_first route of two hops with the given priority.
func (w *world) acceptRoute(key string, p notifier.Priority) notifier.ID {
	in := w.routedIntent(sendFirst, 1, 2)
	in.Key, in.Deliveries[0].Lane.Priority, in.Deliveries[1].Lane = key, p, smsLane
	return w.accept(in)[0].ID
}

func (w *world) wantToAdvance(working []string, want ...notifier.ID) {
	w.Helper()
	got, err := w.l.RoutesToAdvance(w.ctx, working, 10)
	w.noError(err)
	wantEqual(w, "routes to advance", got, want)
}

var routeRows = slices.Concat(hopRows, awaitReceiptRows)

var hopRows = []row{
	{"due routes are listed by priority", func(w *world) {
		var want []notifier.ID
		for _, p := range []notifier.Priority{notifier.PriorityBulk, notifier.PriorityNormal, notifier.PriorityHigh} {
			want = slices.Insert(want, 0, w.acceptRoute(string(p), p))
			w.advanceClock(time.Second)
		}
		w.advanceClock(giveUpAfter)
		w.wantToAdvance(nil, want...)
	}},
	{"a queued bulk route is evaluated only if its account fails or its lease ends", func(w *world) {
		id, bulk := w.acceptRoute("k", notifier.PriorityBulk), lane
		bulk.Priority = notifier.PriorityBulk
		working := []string{route.AccountName(lane.Channel, lane.Account)}
		leaseHop := func() ledger.LeaseID {
			leased, err := w.l.Lease(w.ctx, bulk, 1, me)
			w.noError(err)
			return leased[0].LeaseID()
		}
		wantEqual(w, "due at the deadline", w.advanceClockAndRoutes(giveUpAfter), 1)
		w.advanceClock(expiry / 4)
		w.wantToAdvance(working)
		w.wantToAdvance([]string{}, id)
		w.returnLease(me, ledger.Return{LeaseID: leaseHop()})
		wantEqual(w, "due after a return", w.advanceClockAndRoutes(0), 1)
		failed := badContentCompletion(leaseHop())
		failed.WakeRoute = true
		w.complete(me, failed) // the worker crashes before it advances the route
		wantEqual(w, "due after an outcome", w.advanceClockAndRoutes(route.WakeDelay), 1)
		w.wantRoute(id, "rejected/bad_content", hopDue)
		w.wantToAdvance([]string{})
	}},
	{"an outcome that suppresses its address makes the route due", func(w *world) {
		id := w.acceptRoute("k", lane.Priority)
		leased := w.leaseOnlyDue(me)
		invalid := w.invalidAddressCompletion(leased.LeaseID(), "removed-device", w.clock.Now())
		invalid.WakeRoute = true
		w.complete(me, invalid) // the worker crashes before it advances the route
		wantEqual(w, "due after the outcome", w.advanceClockAndRoutes(route.WakeDelay), 1)
		w.wantRoute(id, "rejected/invalid_address", hopDue)
	}},
	{"routes of several tenants advance together", func(w *world) {
		var ids []notifier.ID
		for _, name := range []string{tenant, "sent", "bounced", "unsubscribed"} {
			in := w.routedIntent(sendFirst, 1, 2)
			in.Tenant, in.Lease = name, ledger.FirstLease{Owner: me, Count: 1}
			stored := w.accept(in)[0]
			first := stored.Leased[0]
			switch ids = append(ids, stored.ID); name {
			case "bounced":
				w.storeReceipt(newReceipt(first.ID, "p-1", notifier.StateRejected, notifier.ReasonRefused))
				fallthrough
			case "sent":
				w.complete(me, w.sentCompletion(first.LeaseID()))
			case "unsubscribed":
				_, err := w.l.Suppress(w.ctx, notifier.Suppression{Tenant: name, Address: first.Address, Cause: notifier.CauseUnsubscribe})
				w.noError(err)
			}
		}
		w.advanceClock(giveUpAfter)
		result, err := w.l.AdvanceRoutes(w.ctx, append(ids, ids...), route.Options{})
		w.noError(err)
		var ended []string
		for _, d := range result.Ended {
			ended = append(ended, d.Tenant)
		}
		slices.Sort(ended)
		wantEqual(w, "ended", ended, []string{"sent", "unsubscribed"})
		wantEqual(w, "started", len(w.lease(10, me)), 2)
	}},
	{"Accept leases only the first hop of a route", func(w *world) {
		in := w.routedIntent(sendFirst, 1, 1, 2)
		in.Lease = ledger.FirstLease{Owner: me, Count: 3}
		stored := w.accept(w.newIntent("plain", sendFirst, 1), in, in)[1]
		wantEqual(w, "leased", len(stored.Leased), 2)
		wantEqual(w, "due", w.leaseOnlyDue(me).Key, "plain")
		w.wantRoute(stored.ID, "sending", "sending", hopWaiting)
		wantEqual(w, "hop", w.readNotification(stored.ID).Deliveries[2].Hop, 2)
	}},
	{"Accept rejects malformed routes", func(w *world) {
		endless := w.routedIntent(sendFirst, 1, 2)
		endless.ExpiresAt = time.Time{}
		for i, in := range []ledger.Intent{endless, w.routedIntent(sendFirst, 2, 1), w.routedIntent(sendFirst, 0, 1), w.routedIntent(sendFirst, 1, 3)} {
			if _, err := w.l.Accept(w.ctx, []ledger.Intent{in}); err == nil {
				w.Errorf("intent %d was accepted", i)
			}
		}
	}},
	{"each deadline starts the next hop, and the last hop expires", func(w *world) {
		id := w.accept(w.routedIntent(claimFirst, 1, 2, 3))[0].ID
		h := w.leaseID(me)
		wantEqual(w, "due before the deadline", w.advanceClockAndRoutes(giveUpAfter-time.Millisecond), 0)
		w.advanceClockAndRoutes(time.Millisecond)
		w.wantRoute(id, hopGaveUp, hopDue, hopWaiting)
		wantEqual(w, "permit for the abandoned hop", w.permit(me, h), false)
		w.advanceClockAndRoutes(giveUpAfter)
		w.advanceClockAndRoutes(expiry)
		w.expire()
		w.wantRoute(id, hopGaveUp, hopGaveUp, "expired/too_late")
		w.advanceClockAndRoutes(0)
		wantEqual(w, "open routes", w.advanceClockAndRoutes(expiry), 0)
	}},
	{"the next hop starts once, after all addresses have failed", func(w *world) {
		id := w.accept(w.routedIntent(sendFirst, 1, 1, 2))[0].ID
		for _, l := range w.lease(10, me) {
			wantEqual(w, "advance with an open address", w.advanceRoute(id, nil), route.Result{})
			w.complete(me, rejectedCompletion(l.LeaseID(), notifier.ReasonInvalidAddress))
		}
		got, errs := runTwiceConcurrently(func() (route.Result, error) {
			return w.l.AdvanceRoutes(w.ctx, []notifier.ID{id}, route.Options{})
		})
		wantEqual(w, "errors", errs, [2]error{})
		wantEqual(w, "started", append(got[0].Started, got[1].Started...), []notifier.Lane{lane})
		fallback := w.leaseOnlyDue(me)
		w.wantCapUnits(w.clock.Now(), fallback.CapUnit(1))
	}},
	{"send_first keeps retrying a hop after its deadline, until another is sent", func(w *world) {
		id := w.accept(w.routedIntent(sendFirst, 1, 2))[0].ID
		w.leaseAndPermit()
		w.advanceClockAndRoutes(giveUpAfter)
		w.wantRoute(id, "sending", hopDue)
		second := w.leaseAndPermit()
		w.sweep(true)
		w.advanceClockAndRoutes(0)
		w.wantRoute(id, hopDue, hopDue)
		for _, l := range w.lease(2, me) {
			if l.ID == second.ID {
				w.complete(me, w.sentCompletion(l.LeaseID()))
			}
		}
		w.advanceRoute(id, nil)
		w.returnLease(me, ledger.Return{LeaseID: ledger.LeaseID{ID: notifier.DeliveryID{Notification: id}, Fence: 2}})
		w.wantRoute(id, hopGaveUp, "sent")
	}},
	{"claim_first waits for a call in flight and proceeds if nothing was sent", func(w *world) {
		id := w.accept(w.routedIntent(claimFirst, 1, 2))[0].ID
		h := w.leaseAndPermit()
		w.advanceClockAndRoutes(giveUpAfter)
		w.wantRoute(id, "sending", hopWaiting)
		w.returnLease(me, ledger.Return{LeaseID: h, Unsent: true})
		w.advanceClockAndRoutes(time.Second)
		w.wantRoute(id, hopGaveUp, hopDue)
	}},
	{"a worker crash during a call stops a route whose policy forbids resending", bothOrders(func(w *world, o notifier.Order) {
		in := w.routedIntent(o, 1, 2)
		in.Key, in.Deliveries[0].Terms.Unknown = string(o), notifier.UnknownStop
		id := w.accept(in)[0].ID
		w.leaseAndPermit()
		w.advanceClockAndRoutes(giveUpAfter)
		w.sweep(true)
		w.advanceClockAndRoutes(0)
		w.wantRoute(id, "unknown/worker_lost", hopGaveUp)
	})},
	{"a cancelled later hop is skipped, and cancelling the active hop stops the route", func(w *world) {
		id := w.accept(w.routedIntent(claimFirst, 1, 2, 3, 4))[0].ID
		w.cancel(notifier.DeliveryID{Notification: id, Ordinal: 1})
		w.advanceClockAndRoutes(giveUpAfter)
		w.cancel(w.leaseAndPermit().ID)
		w.advanceClockAndRoutes(0)
		w.wantRoute(id, hopGaveUp, "cancelled/caller", "sending", hopGaveUp)
	}},
	{"send_at and a deferring frequency cap postpone a hop's deadline", func(w *world) {
		in := w.routedIntent(sendFirst, 1, 2)
		in.SendAt = w.clock.Now().Add(time.Minute)
		id := w.accept(in)[0].ID
		w.advanceClockAndRoutes(time.Minute)
		w.returnLease(me, ledger.Return{LeaseID: w.leaseID(me), Reason: notifier.ReasonCap, After: time.Second})
		w.advanceClockAndRoutes(0)
		w.advanceClockAndRoutes(giveUpAfter)
		w.wantRoute(id, hopDue, hopWaiting)
		w.advanceClockAndRoutes(time.Second)
		w.wantRoute(id, hopDue, hopDue)
	}},
	{"a hop's deadline restarts after a pause", func(w *world) {
		id := w.accept(w.routedIntent(sendFirst, 1, 2))[0].ID
		w.advanceClock(time.Minute)
		w.advanceRoute(id, func(d *notifier.Delivery) bool {
			return d.Tenant == tenant && d.Type == "order_shipped" && d.Order == sendFirst && d.Lane == lane
		})
		w.advanceClockAndRoutes(time.Minute)
		w.wantRoute(id, hopDue, hopWaiting)
		w.advanceClockAndRoutes(giveUpAfter)
		w.wantRoute(id, hopDue, hopDue)
	}},
	{"quiet hours postpone a hop's first lease and its deadline", func(w *world) {
		in := w.routedIntent(sendFirst, 1, 2)
		in.Lease = ledger.FirstLease{Owner: me, Count: 1}
		in.Deliveries[0].Terms.Quiet = notifier.QuietHours{From: 8 * 60, To: 9*60 + 10, Zone: "UTC"}
		stored := w.accept(in)[0]
		w.wantNoLeases("during quiet hours", append(stored.Leased, w.lease(10, me)...))
		w.wantRoute(stored.ID, "pending/quiet_hours", hopWaiting)
		w.advanceClockAndRoutes(10 * time.Minute)
		wantEqual(w, "hop", w.leaseOnlyDue(me).Terms.Hop, 1)
	}},
	{"claim_first redrives a hop only if no other hop can reach the recipient", func(w *world) {
		id := w.accept(w.routedIntent(claimFirst, 1, 2))[0].ID
		first := w.leaseAndPermit()
		w.complete(me, rejectedCompletion(first, notifier.ReasonBadContent))
		_, err := w.redrive(first.ID)
		w.wantConflict("before the next hop", err, "has not ended")
		w.advanceRoute(id, nil)
		second := w.leaseAndPermit()
		w.complete(me, rejectedCompletion(second, notifier.ReasonRefused))
		_, err = w.redrive(first.ID)
		w.wantConflict("after a refusal", err, "may have arrived")
		if _, err := w.resolve(second.ID, false); err != nil {
			w.Fatal(err)
		}
		w.mustRedrive(first.ID)
		parked, err := w.redrive(second.ID)
		w.noError(err)
		wantEqual(w, "the second hop was redriven with the first", parked.Already, true)
		w.finishHop(w.sentCompletion)
		w.wantRoute(id, "rejected/bad_content", "rejected/refused", "sent", hopGaveUp)
		_, err = w.redrive(parked.ID)
		w.wantConflict("after another redrive", err, "was sent")
	}},
	{"a delivery that expires while waiting for a keyed resend ends as unknown", func(w *world) {
		in := w.routedIntent(sendFirst, 1, 2)
		in.Deliveries[0].Terms.Unknown, in.Deliveries[0].Terms.KeyWindow = notifier.UnknownResendKeyed, time.Hour
		id := w.accept(in)[0].ID
		w.leaseAndPermit()
		w.sweep(true)
		w.advanceClockAndRoutes(expiry)
		w.expire()
		w.wantRoute(id, "unknown/reply_lost", "expired/too_late")
	}},
}
