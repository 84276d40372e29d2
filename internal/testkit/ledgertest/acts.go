package ledgertest

import (
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// tryCancel cancels deliveries, and returns the results without the details for the engine.
func (w *world) tryCancel(tenant string, ids []notifier.DeliveryID, by notifier.Cancellation) (out []ledger.Cancelled, err error) {
	results, err := w.l.CancelMany(w.ctx, tenant, ids, by)
	for _, r := range results {
		out = append(out, r.Cancelled)
	}
	return out, err
}

func (w *world) tryResolve(tenant string, r notifier.Resolution) (already bool, err error) {
	result, err := action.Only(w.l.ResolveMany(w.ctx, tenant, []notifier.DeliveryID{r.ID}, r))
	return result.Already, err
}

func (w *world) tryRedrive(tenant string, r notifier.Redrive) (ledger.Redriven, error) {
	return action.Only(w.l.RedriveMany(w.ctx, tenant, []notifier.DeliveryID{r.ID}, r))
}

func (w *world) resolve(id notifier.DeliveryID, sent bool) (already bool, err error) {
	w.Helper()
	return w.tryResolve(tenant, notifier.Resolution{ID: id, Sent: sent, By: "ann", Why: "looked"})
}

func (w *world) redrive(id notifier.DeliveryID) (ledger.Redriven, error) {
	w.Helper()
	return w.tryRedrive(tenant, notifier.Redrive{ID: id, By: "ann", Why: "fixed"})
}

// mustRedrive redrives a delivery and returns the new delivery's ID. It fails the test if none is created.
func (w *world) mustRedrive(id notifier.DeliveryID) notifier.DeliveryID {
	w.Helper()
	got, err := w.redrive(id)
	if err != nil || got.Already {
		w.Fatalf("redrive: got %+v, %v; want a new delivery", got, err)
	}
	return got.ID
}

// wantConflict checks that err is a state conflict whose message contains words.
func (w *world) wantConflict(what string, err error, words string) {
	w.Helper()
	var e *notifier.Error
	if !errors.As(err, &e) || e.Code != notifier.CodeStateConflict || !strings.Contains(e.Message, words) {
		w.Errorf("%s: got %v, want a state conflict that says %q", what, err, words)
	}
}

// acceptExhausted accepts one delivery and lets its leases expire, without a permit, until it is dead.
func (w *world) acceptExhausted(key string, o notifier.Order) ledger.Leased {
	w.Helper()
	in := w.newIntent(key, o, 1)
	in.Deliveries[0].Terms.Retry.MaxUnknown = maxAttempts + 1 // without a limit, repeated unknown outcomes end as unknown
	w.accept(in)
	var l ledger.Leased
	for range maxAttempts {
		l = w.leaseOnlyDue(me)
		w.advanceClock(leaseFor)
		w.sweep(false)
	}
	if s := w.deliveryState(l.ID); s.State != notifier.StateDead {
		w.Fatalf("got %s, want dead", s.State)
	}
	return l
}

// runTwiceConcurrently calls act in two goroutines and returns both results.
func runTwiceConcurrently[T any](act func() (T, error)) (got [2]T, errs [2]error) {
	var both sync.WaitGroup
	for i := range got {
		both.Go(func() { got[i], errs[i] = act() })
	}
	both.Wait()
	return got, errs
}

func newActView(at time.Time, act notifier.ActKind, why string) notifier.ActView {
	return notifier.ActView{At: at, Act: act, By: "ann", Why: why}
}

var cancelForRows = []row{
	{"the operator and reason of a cancellation are recorded once, even if it is too late", func(w *world) {
		by := notifier.Cancellation{Reason: notifier.ReasonOperator, By: "ann", Why: "a slip"}
		w.accept(w.newIntent("wire", sendFirst, 1))
		wire := w.leaseOnlyDue(me)
		waiting := notifier.DeliveryID{Notification: w.accept(w.newIntent("waits", sendFirst, 1))[0].ID}
		at := w.clock.Now()
		for range 2 {
			got, err := w.tryCancel(tenant, []notifier.DeliveryID{waiting, wire.ID, wire.ID}, by)
			if err != nil {
				w.Fatal(err)
			}
			late := ledger.Cancelled{ID: wire.ID, TooLate: true, State: notifier.StateSending}
			wantEqual(w, "cancelled", got, []ledger.Cancelled{{ID: waiting, State: notifier.StateCancelled}, late, late})
			w.advanceClock(time.Second)
		}
		w.wantState(waiting, notifier.StateCancelled, notifier.ReasonOperator, 0)
		w.returnLease(me, transientFailureReturn(wire.LeaseID()))
		w.wantState(wire.ID, notifier.StateCancelled, notifier.ReasonOperator, 0)
		for _, id := range []notifier.DeliveryID{waiting, wire.ID} {
			wantEqual(w, "acts", w.deliveryState(id).Acts, []notifier.ActView{newActView(at, notifier.ActCancel, "a slip")})
		}
	}},
	{"two concurrent cancellations record one action", func(w *world) {
		id := w.acceptPending(sendFirst)
		got, errs := runTwiceConcurrently(func() ([]ledger.Cancelled, error) {
			return w.tryCancel(tenant, []notifier.DeliveryID{id}, notifier.Cancellation{Reason: notifier.ReasonCaller, By: "ann"})
		})
		for i := range got {
			if errs[i] != nil {
				w.Fatal(errs[i])
			}
			wantEqual(w, "cancelled", got[i], []ledger.Cancelled{{ID: id, State: notifier.StateCancelled}})
		}
		if n := len(w.deliveryState(id).Acts); n != 1 {
			w.Errorf("got %d acts, want 1", n)
		}
	}},
}

var resolveRows = []row{
	{"an unknown outcome that an operator resolves as sent is shown as sent", func(w *world) {
		l := w.acceptAndExpirePermit()
		w.advanceClock(time.Hour)
		at := w.clock.Now()
		for _, again := range []bool{false, true} {
			if already, err := w.resolve(l.ID, true); err != nil || already != again {
				w.Errorf("got already %v, %v; want %v", already, err, again)
			}
			w.advanceClock(time.Second)
		}
		w.wantState(l.ID, notifier.StateSent, notifier.ReasonNone, 1)
		wantEqual(w, "acts", w.deliveryState(l.ID).Acts, []notifier.ActView{newActView(at, notifier.ActSent, "looked")})
		w.wantNoUnknownsOrBacklog()
		_, err := w.resolve(l.ID, false)
		w.wantConflict("the opposite", err, "the opposite")
		_, err = w.redrive(l.ID)
		w.wantConflict("redrive", err, "become known")
	}},
	{"an unknown outcome resolved as not sent stays unknown but no longer needs attention", func(w *world) {
		l := w.acceptAndExpirePermit()
		w.advanceClock(time.Hour)
		if _, err := w.resolve(l.ID, false); err != nil {
			w.Fatal(err)
		}
		w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonWorkerLost, 1)
		if d := w.deliveryState(l.ID); !d.Redrivable(claimFirst) {
			w.Errorf("got %+v, want it redrivable", d)
		}
		w.wantNoUnknownsOrBacklog()
		_, err := w.resolve(l.ID, true)
		w.wantConflict("the opposite", err, "the opposite")
	}},
	{"a dead or expired delivery can be resolved as sent only if it may have arrived, and then cannot be redriven", func(w *world) {
		for state, reason := range map[notifier.State]notifier.Reason{notifier.StateDead: notifier.ReasonAttemptsUsed, notifier.StateExpired: notifier.ReasonTooLate} {
			accept := func(key string) notifier.DeliveryID {
				return notifier.DeliveryID{Notification: w.accept(w.newIntent(key+string(state), sendFirst, 1))[0].ID}
			}
			unsent := accept("unsent")
			w.complete(me, ledger.Completion{LeaseID: w.leaseID(me), State: state, Reason: reason})
			_, err := w.resolve(unsent, true)
			w.wantConflict("unsent", err, "is known")

			id := accept("lost")
			w.returnLease(me, ledger.Return{LeaseID: w.leaseID(me), Reason: notifier.ReasonBackoff, Try: true, Maybe: true})
			w.complete(me, ledger.Completion{LeaseID: w.leaseID(me), State: state, Reason: reason})
			_, err = w.resolve(id, true)
			w.noError(err)
			w.wantState(id, state, reason, 1)
			wantEqual(w, "notification", w.readNotification(id.Notification).State, notifier.StateSent)
			w.wantFound(notifier.Filter{State: state, Unhandled: true}, unsent.Notification)
			_, err = w.redrive(id)
			w.wantConflict("redrive", err, "become known")
			_, err = w.resolve(id, false)
			w.wantConflict("the opposite", err, "the opposite")
		}
	}},
	{"a dead delivery with a failure receipt cannot be resolved as sent", func(w *world) {
		w.wantBounceToPreventResolution(notifier.StateDead, notifier.ReasonAttemptsUsed)
	}},
	{"a dead delivery with fewer failure receipts than unknown attempts can be resolved as sent", func(w *world) {
		id := w.acceptPending(sendFirst)
		w.returnLease(me, ledger.Return{LeaseID: w.leaseID(me), Reason: notifier.ReasonBackoff, Try: true, Maybe: true})
		w.complete(me, ledger.Completion{LeaseID: w.leaseID(me), State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed,
			Called: true, Attempt: ledger.Attempt{Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonReplyLost}})
		w.storeReceipt(newReceipt(id, "p-1", rejected, refusedBy))
		w.advanceClock(time.Second)
		_, err := w.resolve(id, true)
		w.noError(err)
		wantEqual(w, "notification", w.readNotification(id.Notification).State, notifier.StateSent)
		_, err = w.redrive(id)
		w.wantConflict("redrive", err, "become known")

		w.advanceClock(time.Second)
		w.storeReceipt(newReceipt(id, "p-2", rejected, refusedBy))
		w.mustRedrive(id)
	}},
	{"an expired delivery with a failure receipt cannot be resolved as sent", func(w *world) {
		w.wantBounceToPreventResolution(notifier.StateExpired, notifier.ReasonTooLate)
	}},
	{"an earlier attempt's failure receipt is not why a sent delivery cannot be resolved", func(w *world) {
		id := w.acceptPending(sendFirst)
		w.returnLease(me, ledger.Return{LeaseID: w.leaseID(me), Reason: notifier.ReasonBackoff, Try: true, Maybe: true})
		w.complete(me, w.sentCompletion(w.leaseID(me)))
		w.storeReceipt(newReceipt(id, "p-0", rejected, refusedBy))
		_, err := w.resolve(id, true)
		w.wantConflict("sent", err, "only if it is unknown")
	}},
	{"resolving within an hour of the lease's end requires force", func(w *world) {
		l := w.acceptAndExpirePermit()
		w.advanceClock(time.Hour - time.Second)
		_, err := w.resolve(l.ID, false)
		w.wantConflict("too early", err, "less than an hour")
		for _, dry := range []bool{true, false} {
			r := notifier.Resolution{ID: l.ID, By: "ann", Force: true, DryRun: dry}
			if already, err := w.tryResolve(tenant, r); err != nil || already {
				w.Errorf("by force: got already %v, %v; want it resolved", already, err)
			}
			if n := len(w.deliveryState(l.ID).Acts); (n == 0) != dry {
				w.Errorf("got %d acts after a dry run %v", n, dry)
			}
		}
	}},
	{"pending, sent and confirmed deliveries cannot be resolved", func(w *world) {
		id := w.acceptPending(sendFirst)
		_, err := w.resolve(id, true)
		w.wantConflict("pending", err, "not ended")
		l := w.leaseOnlyDue(me)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		w.advanceClock(time.Hour)
		_, err = w.resolve(id, true)
		w.wantConflict("sent", err, "is known")
		in := w.newIntent("late", claimFirst, 1)
		w.accept(in)
		lost := w.leaseOnlyDue(me)
		w.permit(me, lost.LeaseID())
		w.advanceClock(time.Hour)
		w.sweep(false)
		w.storeReceipt(newReceipt(lost.ID, "p-1", delivered, noReason))
		w.advanceClock(time.Hour)
		_, err = w.resolve(lost.ID, false)
		w.wantConflict("delivered", err, "become known")
	}},
	{"resolving or redriving another tenant's or a nonexistent delivery returns not found", func(w *world) {
		l := w.acceptAndExpirePermit()
		w.advanceClock(time.Hour)
		for _, c := range []struct {
			tenant string
			id     notifier.DeliveryID
		}{{"other", l.ID}, {tenant, notifier.DeliveryID{Notification: l.ID.Notification, Ordinal: 9}}, {tenant, notifier.DeliveryID{Notification: notifier.ID{1}}}} {
			if _, err := w.tryResolve(c.tenant, notifier.Resolution{ID: c.id}); !isNotFound(err) {
				w.Errorf("resolve %v of %s: got %v, want it not found", c.id, c.tenant, err)
			}
			if _, err := w.tryRedrive(c.tenant, notifier.Redrive{ID: c.id}); !isNotFound(err) {
				w.Errorf("redrive %v of %s: got %v, want it not found", c.id, c.tenant, err)
			}
		}
	}},
	{"of two concurrent resolutions, only the first is recorded", func(w *world) {
		l := w.acceptAndExpirePermit()
		w.advanceClock(time.Hour)
		words := make(chan bool, 2)
		words <- true
		words <- false
		_, errs := runTwiceConcurrently(func() (bool, error) { return w.resolve(l.ID, <-words) })
		if (errs[0] == nil) == (errs[1] == nil) {
			w.Errorf("got %v and %v, want one refused", errs[0], errs[1])
		}
		if n := len(w.deliveryState(l.ID).Acts); n != 1 {
			w.Errorf("got %d words, want 1", n)
		}
	}},
}

// wantBounceToPreventResolution ends a delivery after an attempt that may have arrived, and stores a failure receipt.
func (w *world) wantBounceToPreventResolution(state notifier.State, reason notifier.Reason) {
	id := w.acceptPending(sendFirst)
	w.returnLease(me, ledger.Return{LeaseID: w.leaseID(me), Reason: notifier.ReasonBackoff, Try: true, Maybe: true})
	w.complete(me, ledger.Completion{LeaseID: w.leaseID(me), State: state, Reason: reason})
	w.storeReceipt(newReceipt(id, "p-1", rejected, refusedBy))
	_, err := w.resolve(id, true)
	w.wantConflict("bounced", err, "a receipt reports that the message failed")
}
