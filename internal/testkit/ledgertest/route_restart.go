package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// storeBounceAndReopenRoute stores a failure receipt, then reopens the route in two concurrent calls, as duplicate callbacks would.
func (w *world) storeBounceAndReopenRoute(id notifier.DeliveryID) {
	w.Helper()
	w.storeReceipt(newReceipt(id, "p-1", notifier.StateRejected, notifier.ReasonRefused))
	_, errs := runTwiceConcurrently(func() (route.Result, error) {
		return w.l.AdvanceRoutes(w.ctx, []notifier.ID{id.Notification}, route.Options{Reopen: true})
	})
	wantEqual(w, "errors", errs, [2]error{})
}

// finishHop ends the only due delivery and advances its route.
func (w *world) finishHop(end func(ledger.LeaseID) ledger.Completion) notifier.DeliveryID {
	w.Helper()
	h := w.leaseAndPermit()
	w.advanceClock(time.Millisecond)
	w.complete(me, end(h))
	w.advanceRoute(h.ID.Notification, nil)
	w.advanceClock(time.Millisecond)
	return h.ID
}

func badContentCompletion(h ledger.LeaseID) ledger.Completion {
	return rejectedCompletion(h, notifier.ReasonBadContent)
}

func unsubscribedCompletion(h ledger.LeaseID) ledger.Completion {
	return ledger.Completion{LeaseID: h, State: notifier.StateSuppressed, Reason: notifier.ReasonSuppression, Cause: notifier.CauseUnsubscribe}
}

func (w *world) redriveInBulk(id notifier.DeliveryID) error {
	_, err := w.tryRedrive(tenant, notifier.Redrive{ID: id, Bulk: true, By: "ann", ExpiresAt: w.clock.Now().Add(expiry)})
	return err
}

func (w *world) cancelWholeNotification(id notifier.DeliveryID) {
	w.Helper()
	_, err := w.tryCancel(tenant, []notifier.DeliveryID{id}, notifier.Cancellation{Reason: notifier.ReasonCaller, Whole: true})
	w.noError(err)
}

const (
	hopBounced = "rejected/refused"
	hopExpired = "expired/too_late"
)

var routeRestartRows = []row{
	{"a receipt finishes a hop that is waiting for a retry and ends the other hops", func(w *world) {
		id := w.accept(w.routedIntent(sendFirst, 1, 2))[0].ID
		h := w.leaseAndPermit()
		w.returnLease(me, lostResponseReturn(h))
		w.storeReceipt(newReceipt(h.ID, "p-1", notifier.StateDelivered, ""))
		w.advanceClockAndRoutes(giveUpAfter)
		w.wantRoute(id, "delivered", hopGaveUp)
	}},
	{"a delivery with a receipt does not expire", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.returnLease(me, lostResponseReturn(l.LeaseID()))
		w.storeReceipt(newReceipt(l.ID, "p-1", notifier.StateDelivered, ""))
		w.advanceClock(expiry)
		w.expire()
		w.wantRoute(l.ID.Notification, "delivered")
	}},
	{"each bounce starts the next hop once", func(w *world) {
		id := w.accept(w.routedIntent(sendFirst, 1, 2, 3))[0].ID
		w.storeBounceAndReopenRoute(w.finishHop(w.sentCompletion))
		w.wantRoute(id, hopBounced, hopGaveUp, hopGaveUp, hopDue, hopWaiting)
		w.storeBounceAndReopenRoute(w.finishHop(w.sentCompletion))
		w.wantRoute(id, hopBounced, hopGaveUp, hopGaveUp, hopBounced, hopGaveUp, hopDue)
		wantEqual(w, "hop", w.leaseOnlyDue(me).Terms.Hop, 3)
	}},
	{"a bounce resumes the earlier hop that the bounced hop had ended", func(w *world) {
		id := w.accept(w.routedIntent(sendFirst, 1, 2))[0].ID
		w.returnLease(me, ledger.Return{LeaseID: w.leaseAndPermit(), Fail: true, Reason: notifier.ReasonBackoff, After: time.Minute})
		w.advanceClockAndRoutes(giveUpAfter)
		w.storeBounceAndReopenRoute(w.finishHop(w.sentCompletion))
		w.wantRoute(id, hopGaveUp, hopBounced, hopDue)
		wantEqual(w, "hop", w.leaseOnlyDue(me).Terms.Hop, 1)
	}},
	{"after a bounce, a resend_keyed fallback with an unknown outcome is retried only within its key window", func(w *world) {
		const window = 2 * time.Minute
		bounceAfter := func(key string, wait time.Duration) notifier.ID {
			in := w.routedIntent(sendFirst, 1, 2)
			in.Key, in.Deliveries[0].Terms.Unknown, in.Deliveries[0].Terms.KeyWindow = key, notifier.UnknownResendKeyed, window
			id := w.accept(in)[0].ID
			lost := lostResponseReturn(w.leaseAndPermit())
			lost.After = time.Minute
			w.returnLease(me, lost)
			w.advanceClockAndRoutes(giveUpAfter)
			second := w.finishHop(w.sentCompletion)
			w.advanceClock(wait)
			w.storeBounceAndReopenRoute(second)
			return id
		}
		w.wantRoute(bounceAfter("late", window/2), hopGaveUp, hopBounced)
		accepted := w.clock.Now()
		w.wantRoute(bounceAfter("in time", time.Second), hopGaveUp, hopBounced, hopDue)
		wantEqual(w, "expiry", w.leaseOnlyDue(me).ExpiresAt, accepted.Add(window/2))
	}},
	{"an opt-out prevents the fallback even if the first hop times out before any worker leases it", bothOrders(func(w *world, o notifier.Order) {
		for cause, want := range map[notifier.SuppressionCause]string{notifier.CauseUnsubscribe: hopGaveUp, notifier.CauseInvalidAddress: hopDue} {
			in := w.routedIntent(o, 1, 2)
			in.Key, in.Deliveries[0].Address.Value = string(o)+string(cause), string(o)+string(cause)
			id := w.accept(in)[0].ID
			w.suppress(notifier.Suppression{Address: in.Deliveries[0].Address, Cause: cause})
			w.advanceClockAndRoutes(giveUpAfter)
			first := hopDue
			if o == claimFirst && want == hopDue {
				first = hopGaveUp
			}
			w.wantRoute(id, first, want)
		}
	})},
	{"a bounce in a restarted route uses the new expiry", func(w *world) {
		id := w.accept(w.routedIntent(sendFirst, 1, 2))[0].ID
		w.advanceClock(expiry)
		w.expire()
		w.advanceClockAndRoutes(0)
		w.noError(w.redriveInBulk(notifier.DeliveryID{Notification: id}))
		w.storeBounceAndReopenRoute(w.finishHop(w.sentCompletion))
		w.wantRoute(id, hopExpired, hopExpired, hopBounced, hopGaveUp, hopDue)
	}},
	{"a bounce starts no hop after expiry, after a cancel, without content or under claim_first", func(w *world) {
		for name, prepare := range map[string]func(notifier.DeliveryID){
			"late": func(notifier.DeliveryID) { w.advanceClock(giveUpAfter) }, "cancel": w.cancelWholeNotification, "erased": nil, "claim_first": nil,
		} {
			in := w.routedIntent(sendFirst, 1, 2)
			if in.Key = name; name == "claim_first" {
				in.Order = claimFirst
			} else if name == "erased" {
				in.Deliveries[1].Content = nil
			}
			id := w.accept(in)[0].ID
			first := w.finishHop(w.sentCompletion)
			if prepare != nil {
				prepare(first)
			}
			w.storeBounceAndReopenRoute(first)
			w.wantRoute(id, hopBounced, hopGaveUp)
		}
	}},
	{"sending a bcc copy on the last hop does not end the first hop", func(w *world) {
		in := w.routedIntent(sendFirst, 1, 2)
		in.Deliveries[1].Terms.Copy = true
		id := w.accept(in)[0].ID
		w.returnLease(me, ledger.Return{LeaseID: w.leaseAndPermit(), Reason: notifier.ReasonBackoff, After: time.Minute})
		w.advanceClockAndRoutes(giveUpAfter)
		w.finishHop(w.sentCompletion)
		w.wantRoute(id, "pending/backoff", "sent")
	}},
	{"a bulk hop's deadline starts at its first failure or at half its lifetime", func(w *world) {
		accept := func(key string) notifier.ID {
			in := w.routedIntent(claimFirst, 1, 2)
			in.Key, in.Deliveries[0].Lane.Priority = key, notifier.PriorityBulk
			return w.accept(in)[0].ID
		}
		healthy, failing := accept("healthy"), accept("failing")
		w.advanceClockAndRoutes(giveUpAfter)
		_, err := w.l.AdvanceRoutes(w.ctx, []notifier.ID{failing}, route.Options{Failing: func(notifier.Lane) bool { return true }})
		w.noError(err)
		w.advanceClock(giveUpAfter)
		_, err = w.l.AdvanceRoutes(w.ctx, []notifier.ID{failing}, route.Options{Failing: func(notifier.Lane) bool { return true }})
		w.noError(err)
		w.wantRoute(failing, hopGaveUp, hopDue)
		w.advanceClockAndRoutes(expiry/2 - time.Minute)
		w.wantRoute(healthy, hopDue, hopWaiting)
		w.advanceClockAndRoutes(6 * time.Minute)
		w.advanceClockAndRoutes(giveUpAfter)
		w.wantRoute(healthy, hopGaveUp, hopDue)
	}},
	{"a redrive restarts an expired route with its own expiry", bothOrders(func(w *world, o notifier.Order) {
		in := w.routedIntent(o, 1, 1, 2)
		in.Key = string(o)
		id := w.accept(in)[0].ID
		w.advanceClock(expiry)
		w.expire()
		w.advanceClockAndRoutes(0)
		for ordinal := range uint16(3) {
			w.noError(w.redriveInBulk(notifier.DeliveryID{Notification: id, Ordinal: ordinal}))
		}
		w.wantRoute(id, hopExpired, hopExpired, hopExpired, hopDue, hopWaiting, hopDue)
		for _, l := range w.lease(10, me) {
			w.complete(me, ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateDead})
		}
		w.advanceRoute(id, nil)
		wantEqual(w, "hop", w.finishHop(w.sentCompletion).Ordinal, 4)
	})},
	{"a retried bulk redrive does not restart a route at another hop", func(w *world) {
		w.accept(w.routedIntent(sendFirst, 1, 2))
		first, second := w.finishHop(badContentCompletion), w.finishHop(badContentCompletion)
		w.noError(w.redriveInBulk(second))
		w.wantConflict("while the second hop is open", w.redriveInBulk(first), "has not ended")
		w.finishHop(badContentCompletion)
		w.wantConflict("after it failed again", w.redriveInBulk(first), "already restarted")
		w.mustRedrive(first)
	}},
	{"only a redrive by ID resends a route that arrived, was unsubscribed or was cancelled", func(w *world) {
		for problem, end := range map[string]func(ledger.LeaseID) ledger.Completion{"was sent": w.sentCompletion, "ended the route": unsubscribedCompletion, "cancelled": w.sentCompletion} {
			in := w.routedIntent(sendFirst, 1, 2)
			in.Key = problem
			second := notifier.DeliveryID{Notification: w.accept(in)[0].ID, Ordinal: 1}
			if first := w.finishHop(end); problem == "cancelled" {
				w.cancelWholeNotification(first)
			}
			w.wantConflict(problem, w.redriveInBulk(second), problem)
			w.mustRedrive(second)
			w.advanceClockAndRoutes(giveUpAfter)
			w.finishHop(w.sentCompletion)
		}
	}},
	{"an unsubscribe takes precedence over other suppressions", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.returnLease(me, ledger.Return{LeaseID: l.LeaseID()})
		w.suppress(notifier.Suppression{Address: l.Address, Cause: notifier.CauseComplaint})
		w.suppress(notifier.Suppression{Address: l.Address, Cause: notifier.CauseInvalidAddress})
		optOut := w.suppress(notifier.Suppression{Recipient: l.Recipient, Cause: notifier.CauseUnsubscribe})
		l = w.leaseOnlyDue(me)
		wantEqual(w, "suppression", l.Suppressed, optOut.ID)
		w.complete(me, ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateSuppressed, Reason: notifier.ReasonSuppression, Cause: l.Cause})
		wantEqual(w, "cause", w.deliveryState(l.ID).Cause, notifier.CauseUnsubscribe)
	}},
	{"the state and the search for unreached notifications follow the main recipient", func(w *world) {
		in := w.newIntent("k", sendFirst, 2)
		email := notifier.Lane{Channel: notifier.ChannelEmail, Account: "shop", Priority: notifier.PriorityNormal}
		in.Deliveries[1].Lane, in.Lease = email, ledger.FirstLease{Owner: me, Count: 2}
		var want []notifier.ID
		for _, isCopy := range []bool{false, true} {
			in.Key, in.Deliveries[1].Terms.Copy = in.Key+"+", isCopy
			stored := w.accept(in)[0]
			w.complete(me, badContentCompletion(stored.Leased[0].LeaseID()))
			w.complete(me, w.sentCompletion(stored.Leased[1].LeaseID()))
			if wantEqual(w, "rejected", w.readNotification(stored.ID).State == notifier.StateRejected, isCopy); isCopy {
				want = append(want, stored.ID)
			}
		}
		page, err := w.l.Search(w.ctx, notifier.Search{Tenant: tenant, Limit: 10,
			Filter: notifier.Filter{Channel: lane.Channel, State: notifier.StateRejected, Unreached: true}})
		w.noError(err)
		wantEqual(w, "unreached", page.IDs, want)
	}},
	{"an entity version that reached nobody can be corrected once", func(w *world) {
		wrong := w.accept(w.versionedIntent("wrong", 3))[0].ID
		w.accept(w.versionedIntent("too early", 3))
		w.cancel(notifier.DeliveryID{Notification: w.readByKey("too early").ID})
		w.finishHop(badContentCompletion)
		w.accept(w.versionedIntent("wrong", 3), w.versionedIntent("lower", 2)) // a replay and an older version change nothing
		w.accept(w.versionedIntent("right", 3), w.versionedIntent("twin", 3))
		w.mustRedrive(notifier.DeliveryID{Notification: wrong})
		w.wantAllStaleExcept(4, "right")
	}},
	{"an entity version that may have arrived cannot be corrected", func(w *world) {
		w.accept(w.versionedIntent("wrong", 3))
		w.returnLease(me, lostResponseReturn(w.leaseID(me)))
		w.cancel(notifier.DeliveryID{Notification: w.readByKey("wrong").ID})
		w.accept(w.versionedIntent("right", 3))
		w.wantAllStaleExcept(1, "")
	}},
}
