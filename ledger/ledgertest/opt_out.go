package ledgertest

import (
	"context"
	"errors"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/reach"
)

// withOptOuts skips a test unless the ledger supports the opt-outs that providers report.
func withOptOuts(test func(*world)) func(*world) {
	return func(w *world) {
		if _, ok := w.l.(store.Unsubscriber); !ok {
			w.Skip("the ledger does not record opt-outs")
		}
		test(w)
	}
}

var optOutRows = []row{
	{"a suppression matches both spellings of a number, unless the number is invalid", withOptOuts(func(w *world) {
		for stored, other := range map[string]string{"+5215555550100": "+52 55 5555 0100", "+525555550101": "+5215555550101", "+5491155550100": "+541155550100"} {
			invalid := w.suppress(notifier.Suppression{Address: notifier.Address{Value: stored}, Cause: notifier.CauseInvalidAddress})
			w.wantSuppressedBy(w.intentTo("invalid"+stored, stored), invalid.ID)
			w.wantSuppressedBy(w.intentTo("corrected"+stored, other), "")
			w.advanceClock(time.Second)
			stop := w.suppress(notifier.Suppression{Address: notifier.Address{Value: stored}, Cause: notifier.CauseStop})
			w.wantSuppressedBy(w.intentTo("stopped"+stored, other), stop.ID)
			w.wantSuppressions(notifier.SuppressionFilter{Address: other}, stop)
			w.wantSuppressions(notifier.SuppressionFilter{Address: stored}, stop, invalid)
		}
	})},
	{"removed suppressions are listed separately", withOptOuts(func(w *world) {
		first, _ := w.unsuppress(w.suppress(notifier.Suppression{Recipient: "u_1"}).ID)
		w.advanceClock(time.Second)
		second, _ := w.unsuppress(w.suppress(notifier.Suppression{Recipient: "u_2"}).ID)
		w.wantSuppressions(notifier.SuppressionFilter{}, w.suppress(notifier.Suppression{Recipient: "u_1"}))
		w.wantSuppressions(notifier.SuppressionFilter{Ended: true}, second, first)
		w.wantSuppressions(notifier.SuppressionFilter{Ended: true, Before: second.ID}, first)
		w.wantSuppressions(notifier.SuppressionFilter{Ended: true, Recipient: "u_1"}, first)
		w.wantSuppressions(notifier.SuppressionFilter{Ended: true, Tenant: "other"})
	})},
	{"a tenant with only a suppression is listed, so that an opt-in finds it", withOptOuts(func(w *world) {
		w.accept(w.intentTo("k", "a"))
		w.suppress(notifier.Suppression{Tenant: "a-quiet-one", Recipient: "u_1"})
		w.suppress(notifier.Suppression{Recipient: "u_1"})
		got, err := store.New(w.l).ListTenants(w.ctx)
		wantEqual(w, "error", err, nil)
		wantEqual(w, "tenants", got, []string{"a-quiet-one", tenant})
	})},
	{"a choice is applied until it has succeeded once", withOptOuts(func(w *world) {
		calls, failure := 0, errors.New("failure")
		for _, result := range []error{failure, nil, nil} {
			if err := store.New(w.l).ApplyChoiceOnce(w.ctx, "digest", func(context.Context) error { calls++; return result }); !errors.Is(err, result) {
				w.Errorf("got %v, want %v", err, result)
			}
		}
		wantEqual(w, "calls", calls, 2)
	})},
	{"deliveries and events have the cause of a STOP or a suppression", withFeed(func(w *feedWorld) {
		var ids []notifier.DeliveryID
		end := func(key string, completion func(notifier.Hold) notifier.Completion) {
			l := w.acceptLeasedTo(key, key)
			w.complete(me, completion(l.Hold()))
			ids = append(ids, l.ID)
			w.advanceClock(time.Second)
		}
		end("invalid", func(h notifier.Hold) notifier.Completion {
			return w.invalidAddressCompletion(h, "invalid", time.Time{})
		})
		end("stop", func(h notifier.Hold) notifier.Completion {
			c := w.invalidAddressCompletion(h, "stop", time.Time{})
			c.Suppress.Cause = notifier.CauseStop
			return c
		})
		end("suppressed", func(h notifier.Hold) notifier.Completion {
			return notifier.Completion{Hold: h, State: notifier.StateSuppressed, Reason: notifier.ReasonSuppression, Cause: notifier.CauseComplaint}
		})
		end("receipt", w.sentCompletion)
		w.publishAll()
		r := newReceipt(ids[3], "p-1", notifier.StateRejected, notifier.ReasonInvalidAddress)
		r.ProviderStatus += reach.StopMark
		w.storeReceipt(r)

		var inDeliveries, inEvents []notifier.SuppressionCause
		for i, id := range ids {
			_, d, err := w.l.Delivery(w.ctx, id)
			w.mustSucceed(err)
			if inDeliveries = append(inDeliveries, d.Cause); i < 2 {
				wantEqual(w.world, "provider status", d.Attempts[0].ProviderStatus, "410")
			}
		}
		for _, e := range w.readEvents("", 10).Events {
			inEvents = append(inEvents, e.Cause)
		}
		wantEqual(w.world, "causes of deliveries", inDeliveries, []notifier.SuppressionCause{"", "stop", "complaint", "stop"})
		wantEqual(w.world, "causes of events", inEvents, []notifier.SuppressionCause{"", "stop", "complaint", "", "stop"})
	})},
}
