package ledgertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

var optOutRows = []row{
	{"a suppression matches both spellings of a number, unless the number is invalid", func(w *world) {
		for stored, other := range map[string]string{"+5215555550100": "+52 55 5555 0100", "+525555550101": "+5215555550101", "+5491155550100": "+541155550100",
			"+44 07700 900123": "+447700900123", "+447700900124": "+44 07700 900124",
			"+554188880142": "+55 41 98888-0142", "+5541988880143": "+554188880143"} {
			invalid := w.suppress(notifier.Suppression{Address: notifier.Address{Value: stored}, Cause: notifier.CauseInvalidAddress})
			w.wantSuppressedBy(w.intentTo("invalid"+stored, stored), invalid.ID)
			w.wantSuppressedBy(w.intentTo("corrected"+stored, other), "")
			w.advanceClock(time.Second)
			stop := w.suppress(notifier.Suppression{Address: notifier.Address{Value: stored}, Cause: notifier.CauseStop})
			w.wantSuppressedBy(w.intentTo("stopped"+stored, other), stop.ID)
			w.wantSuppressions(notifier.SuppressionFilter{Address: other}, stop)
			w.wantSuppressions(notifier.SuppressionFilter{Address: stored}, stop, invalid)
		}
	}},
	{"suppressions and replies match every spelling of a number", func(w *world) {
		// Release 0.6.0 stored a suppression of written under folded, and a reply from it as canonical.
		for _, n := range []struct{ written, folded, canonical, international string }{
			{"+225 (0)1 23 45 67 89", "+225123456789", "+225123456789", "+2250123456789"},
			{"+375 8 029 491 19 11", "+37580294911911", "+37580294911911", "+375294911911"},
			{"+375 029 491 19 12", "+3750294911912", "+375294911912", "+375294911912"},
			{"+993 8 66 123456", "+993866123456", "+993866123456", "+99366123456"},
			{"+692 1 235 1234", "+69212351234", "+69212351234", "+6922351234"},
			{"+55 41 8888-0142", "+554188880142", "+554188880142", "+5541988880142"},
			{"+992 001 23 4567", "+992001234567", "+99201234567", "+992001234567"},
			{"+992 0917 12 3456", "+9920917123456", "+992917123456", "+992917123456"},
		} {
			stop := w.suppress(notifier.Suppression{Address: notifier.Address{Value: n.written}, Cause: notifier.CauseStop})
			wantEqual(w, "key of the suppression", stop.Subject(), notifier.Child(tenant, "address", n.folded))
			reply := ledger.Consent{Kind: ledger.OptOut, Channel: notifier.ChannelSMS, Address: n.canonical, ChosenAt: w.clock.Now()}
			w.addConsents(reply)
			for _, address := range []string{n.written, n.international} {
				w.wantSuppressedBy(w.intentTo(address, address), stop.ID)
				w.wantSuppressions(notifier.SuppressionFilter{Address: address}, stop)

				in := w.intentTo(address, address)
				in.Tenant = "other"
				in.Lease = ledger.FirstLease{Owner: me, Count: 1}
				in.Deliveries[0].Lane.Channel = notifier.ChannelSMS
				wantEqual(w, address+" has replied", w.accept(in)[0].Leased[0].Replied, true)
				replies, err := w.l.Consents(w.ctx, notifier.ChannelSMS, address)
				wantEqual(w, "replies from "+address, []any{len(replies), err}, []any{1, nil})
			}
		}
	}},
	{"a search finds every spelling of a number, before and after it is indexed", func(w *world) {
		spellings := []string{"+447700900123", "+447700900123", "+44 07700 900123"}
		var want []notifier.ID
		for i := range 100 { // the first spelling fills more than one batch
			w.advanceClock(time.Second)
			stored := w.accept(w.intentTo(fmt.Sprint("k", i), spellings[i%3]), w.intentTo(fmt.Sprint("other", i), "+447700900124"))
			want = slices.Insert(want, 0, stored[0].ID)
			if i == 95 {
				w.advanceClock(2 * time.Hour)
				w.sweep(false)
			}
		}
		for _, address := range spellings[1:] {
			wantEqual(w, address, w.searchAllPages(notifier.Search{Tenant: tenant, Filter: notifier.Filter{Address: address}, Limit: 45}), want)
		}
	}},
	{"a provider's opt-out is found in any spelling, and ends unless a person has taken it over", func(w *world) {
		for i, address := range []string{"+447700900123", "+44 (0)7700 900-123", "tel:+44\u00a07700\u2011900\u2011123", " Ann@Example.com", `"ann"@example.com`} {
			s := notifier.Suppression{Tenant: fmt.Sprint("t", i), Address: notifier.Address{Value: address}, Channel: notifier.ChannelSMS, Cause: notifier.CauseStop, By: notifier.ByProvider}
			if i > 2 {
				s.Channel, s.Cause = notifier.ChannelEmail, notifier.CauseUnsubscribe
			}
			saved, err := w.l.Suppress(w.ctx, s)
			wantEqual(w, "error", err, nil)
			found, err := w.l.ProviderOptOuts(w.ctx, s.Channel, notifier.Folded(address))
			wantEqual(w, address, err == nil && slices.Contains(found, saved), true)
			if i%2 == 0 {
				for _, s.By = range []string{"ann", notifier.ByProvider, "bob"} {
					got, err := w.l.Suppress(w.ctx, s)
					wantEqual(w, "owner", []any{got.ID, got.By, err}, []any{saved.ID, "ann", nil})
				}
			}
			ended, err := w.l.EndProviderOptOut(w.ctx, saved.ID, "START")
			wantEqual(w, "ended", []any{ended, err}, []any{i%2 == 1, nil})
		}
	}},
	{"the tenants that sent to an address are found before and after they are indexed", func(w *world) {
		for i := range 6 {
			in := w.intentTo("k", fmt.Sprint("address", i%2))
			in.Tenant = fmt.Sprint("t", i)
			if w.accept(in); i == 3 {
				w.advanceClock(2 * time.Hour)
				w.sweep(false)
			}
		}
		got, err := store.New(w.l).TenantsSendingTo(w.ctx, time.Time{}, "address0")
		wantEqual(w, "error", err, nil)
		wantEqual(w, "tenants", got, []string{"t0", "t2", "t4"})
	}},
	{"removed suppressions are listed separately", func(w *world) {
		first, _ := w.unsuppress(w.suppress(notifier.Suppression{Recipient: "u_1"}).ID)
		w.advanceClock(time.Second)
		second, _ := w.unsuppress(w.suppress(notifier.Suppression{Recipient: "u_2"}).ID)
		w.wantSuppressions(notifier.SuppressionFilter{}, w.suppress(notifier.Suppression{Recipient: "u_1"}))
		w.wantSuppressions(notifier.SuppressionFilter{Ended: true}, second, first)
		w.wantSuppressions(notifier.SuppressionFilter{Ended: true, Before: second.ID}, first)
		w.wantSuppressions(notifier.SuppressionFilter{Ended: true, Recipient: "u_1"}, first)
		w.wantSuppressions(notifier.SuppressionFilter{Ended: true, Tenant: "other"})
	}},
	{"a tenant with only a suppression is listed, but not one with only rejected requests", func(w *world) {
		w.accept(w.intentTo("k", "a"))
		w.suppress(notifier.Suppression{Tenant: "a-quiet-one", Recipient: "u_1"})
		w.suppress(notifier.Suppression{Recipient: "u_1"})
		var counts []ledger.TenantTally
		for name, metric := range map[string]tally.Metric{tenant: tally.Deliveries, "rejected": tally.RejectedRequests, tally.AllTenants: tally.OK} {
			counts = append(counts, ledger.TenantTally{Tenant: name, Tally: ledger.Tally{From: time.Now(), Metric: metric, Count: 1}})
		}
		wantEqual(w, "error", w.l.AddTallies(w.ctx, me, 1, counts), nil)
		got, err := w.l.ListTenants(w.ctx)
		wantEqual(w, "error", err, nil)
		wantEqual(w, "tenants", got, []string{"a-quiet-one", tenant})
	}},
	{"a choice is applied until it has succeeded once", func(w *world) {
		calls, failure := 0, errors.New("failure")
		for _, result := range []error{failure, nil, nil} {
			if err := store.New(w.l).ApplyChoiceOnce(w.ctx, "digest", func(context.Context) error { calls++; return result }); !errors.Is(err, result) {
				w.Errorf("got %v, want %v", err, result)
			}
		}
		wantEqual(w, "calls", calls, 2)
	}},
	{"deliveries and events have the cause of a STOP or a suppression", withFeed(func(w *feedWorld) {
		var ids []notifier.DeliveryID
		end := func(key string, completion func(ledger.LeaseID) ledger.Completion) {
			l := w.acceptLeasedTo(key, key)
			w.complete(me, completion(l.LeaseID()))
			ids = append(ids, l.ID)
			w.advanceClock(time.Second)
		}
		end("invalid", func(h ledger.LeaseID) ledger.Completion {
			return w.invalidAddressCompletion(h, "invalid", time.Time{})
		})
		end("stop", func(h ledger.LeaseID) ledger.Completion {
			c := w.invalidAddressCompletion(h, "stop", time.Time{})
			c.Cause = notifier.CauseStop
			c.Suppress.Cause = notifier.CauseStop
			return c
		})
		end("suppressed", func(h ledger.LeaseID) ledger.Completion {
			return ledger.Completion{LeaseID: h, State: notifier.StateSuppressed, Reason: notifier.ReasonSuppression, Cause: notifier.CauseComplaint}
		})
		end("receipt", w.sentCompletion)
		w.publishAll()
		r := newReceipt(ids[3], "p-1", notifier.StateRejected, notifier.ReasonInvalidAddress)
		r.Cause = notifier.CauseStop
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
