package recipients

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func TestReceive_ResolvesUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t, deliverytest.WithReceipts, deliverytest.WithRegistry(reg))
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply)
		d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "k")).ID)
		if d.State != notifier.StateUnknown {
			t.Fatalf("got %s, want unknown", d.State)
		}
		for _, step := range []struct{ says, want notifier.State }{
			{notifier.StateSent, notifier.StateSent}, {notifier.StateDelivered, notifier.StateDelivered},
			{notifier.StateDelivered, notifier.StateDelivered}, {notifier.StateSent, notifier.StateDelivered},
		} {
			w.PostReceipt("apns.shop", deliverytest.NewReceipt(d.ID, step.says, ""))
			if got := w.SummarizeEnd(w.ReadStored(d.ID.Notification)); got != (deliverytest.EndSummary{State: step.want, Possible: 1, Requests: 1}) {
				t.Errorf("after %s: got %+v, want %s", step.says, got, step.want)
			}
		}
		for label, want := range map[string]float64{"unknown": 1, "sent": 1, "delivered": 1} {
			if got := deliverytest.SumCounterByLabel(t, reg, "notifier_finished_total", label); got != want {
				t.Errorf("finished as %s: got %v, want %v", label, got, want)
			}
		}
		if got := deliverytest.SumCounterByLabel(t, reg, "notifier_repeats_total", "receipt"); got != 2 {
			t.Errorf("got %v repeats, want 2", got)
		}
		if got := deliverytest.SumGauge(t, reg, "notifier_unknown_deliveries"); got != 0 {
			t.Errorf("got %v unknown deliveries, want none", got)
		}
	})
}

func TestReceive_OverlappingCallbacksCountOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const messages = 20
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t, deliverytest.WithReceipts, deliverytest.WithRegistry(reg))
		for i := range messages {
			id := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i))).ID).ID
			delivered := deliverytest.NewReceipt(id, notifier.StateDelivered, "")
			otherCopy := delivered
			otherCopy.ProviderID = "m-2"
			var callbacks sync.WaitGroup
			for _, r := range []notifier.Receipt{deliverytest.NewReceipt(id, notifier.StateSent, ""), delivered, delivered, otherCopy} {
				callbacks.Go(func() { w.PostReceipt("apns.shop", r) })
			}
			callbacks.Wait()
		}
		if got := deliverytest.SumCounterByLabel(t, reg, "notifier_finished_total", "delivered"); got != messages {
			t.Errorf("got %v delivered, want %d", got, messages)
		}
	})
}

// A receipt prevents a send_first retry after a lost response. A receipt that arrives before
// the response is applied once the outcome is written.
func TestReceive_BeforeTheOutcome(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		typ    string
		answer channels.Result
		says   notifier.State
		reason notifier.Reason
		want   deliverytest.EndSummary
	}{
		"send first, lost": {"alert", deliverytest.LostReply, notifier.StateSent,
			"", deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}},
		"send first, lost, delivered": {"alert", deliverytest.LostReply, notifier.StateDelivered,
			"", deliverytest.EndSummary{State: notifier.StateDelivered, Possible: 1, Requests: 1}},
		"send first, lost, refused": {"alert", deliverytest.LostReply, notifier.StateRejected, notifier.ReasonRefused,
			deliverytest.EndSummary{State: notifier.StateRejected, Reason: notifier.ReasonRefused, Possible: 1, Requests: 1}},
		"send first, sent": {"alert", deliverytest.NewResult(notifier.OutcomeSent, ""),
			notifier.StateDelivered, "", deliverytest.EndSummary{State: notifier.StateDelivered, Possible: 1, Requests: 1}},
		"claim first, lost, delivered": {"nudge", deliverytest.LostReply, notifier.StateDelivered,
			"", deliverytest.EndSummary{State: notifier.StateDelivered, Possible: 1, Requests: 1}},
		"claim first, sent": {"nudge", deliverytest.NewResult(notifier.OutcomeSent, ""),
			notifier.StateDelivered, "", deliverytest.EndSummary{State: notifier.StateDelivered, Possible: 1, Requests: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				reg := prometheus.NewRegistry()
				w := deliverytest.NewWorld(t, deliverytest.WithReceipts, deliverytest.WithRegistry(reg))
				w.Provider.Answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
					w.PostReceipt("apns.shop", deliverytest.NewReceipt(c.Delivery.ID, tc.says, tc.reason))
					return tc.answer
				}
				d := w.WaitEnded(w.Accept(deliverytest.NewRequest(tc.typ, "k")).ID)
				if diff := cmp.Diff(tc.want, w.SummarizeEnd(d)); diff != "" {
					t.Errorf("(-want +got):\n%s", diff)
				}
				if got := deliverytest.SumCounterByLabel(t, reg, "notifier_finished_total", string(tc.want.State)); got != 1 {
					t.Errorf("finished as %s: got %v, want 1", tc.want.State, got)
				}
			})
		})
	}
}

func TestReceive_Suppresses(t *testing.T) {
	t.Parallel()
	died := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for name, tc := range map[string]struct {
		receipt    notifier.Receipt
		registered time.Time
		want       notifier.SuppressionCause
	}{
		"dead": {deliverytest.NewReceipt(notifier.DeliveryID{}, notifier.StateRejected, notifier.ReasonInvalidAddress),
			time.Time{}, notifier.CauseInvalidAddress},
		"invalid before it was registered again": {notifier.Receipt{State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress, At: died}, died.Add(time.Hour), ""},
		"refused": {deliverytest.NewReceipt(notifier.DeliveryID{}, notifier.StateRejected, notifier.ReasonRefused),
			time.Time{}, ""},
		"delivered": {deliverytest.NewReceipt(notifier.DeliveryID{}, notifier.StateDelivered, ""), time.Time{}, ""},
		"complaint": {notifier.Receipt{State: notifier.StateDelivered, Complaint: true}, time.Time{}, notifier.CauseComplaint},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := deliverytest.NewWorld(t, deliverytest.WithReceipts)
			began := time.Now()
			d := w.WaitEnded(w.Accept(deliverytest.RequestTo("nudge", "k", "x", tc.registered)).ID)
			ended := time.Now()
			tc.receipt.Delivery = d.ID
			w.PostReceipt("apns.shop", tc.receipt)
			list := listSuppressions(w)
			if tc.want == "" {
				if len(list) != 0 {
					t.Fatalf("got %+v, want none", list)
				}
				return
			}
			if len(list) != 1 || list[0].Cause != tc.want || list[0].Address.Value != "x" || list[0].By != notifier.ByProvider {
				t.Fatalf("got %+v, want one with the cause %s", list, tc.want)
			}
			if since := list[0].Since; tc.want == notifier.CauseInvalidAddress && (since.Before(began.Add(-time.Millisecond)) || since.After(ended)) {
				t.Errorf("got Since %v, want the time of the call", since)
			}
			// A duplicate receipt does not restore a suppression that an operator removed.
			w.Unsuppress(list[0].ID)
			w.PostReceipt("apns.shop", tc.receipt)
			if list := listSuppressions(w); len(list) != 0 {
				t.Errorf("a duplicate receipt created %+v", list)
			}
		})
	}
}

func TestReceive_SuppressionBrakeApplies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithReceipts)
		for i := range 20 {
			d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i))).ID)
			w.PostReceipt("apns.shop", deliverytest.NewReceipt(d.ID, notifier.StateRejected, notifier.ReasonInvalidAddress))
		}
		if n := len(listSuppressions(w)); n != 10 {
			t.Errorf("got %d suppressions, want 10 and then no more", n)
		}
	})
}

func TestReceive_IgnoredReceipts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "notifier.db")
		w := deliverytest.OpenWorld(t, path, deliverytest.WithReceipts)
		d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "k")).ID)
		w.PostReceipt("apns.other", deliverytest.NewReceipt(d.ID, notifier.StateRejected, notifier.ReasonInvalidAddress))
		w.PostReceipt("apns.shop", deliverytest.NewReceipt(notifier.DeliveryID{Notification: notifier.ID{1}}, notifier.StateDelivered, ""))
		for account, want := range map[string]notifier.Code{"apns.shop": notifier.CodeUnauthenticated, "apns": notifier.CodeNotFound,
			"apns.none": notifier.CodeNotFound, "sms.shop": notifier.CodeNotFound, "": notifier.CodeNotFound} {
			var e *notifier.Error
			if err := w.Engine.Receive(t.Context(), account, "", nil, []byte("[]")); !errors.As(err, &e) || e.Code != want {
				t.Errorf("%q: got %v, want %s", account, err, want)
			}
		}
		if got := w.ReadStored(d.ID.Notification); got.State != notifier.StateSent || len(got.Receipts) != 0 || len(listSuppressions(w)) != 0 {
			t.Errorf("got %+v, want sent with no receipts or suppressions", got)
		}
	})
}

// An unmatched receipt is applied once its delivery appears in the ledger.
func TestReceive_UnmatchedIsAppliedLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "notifier.db")
		w := deliverytest.OpenWorld(t, path, deliverytest.WithReceipts)
		d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "k")).ID)
		r := deliverytest.NewReceipt(d.ID, notifier.StateDelivered, "")
		r.Channel, r.Account = notifier.ChannelAPNs, "shop"
		if err := w.Ledger.KeepReceipt(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		w.Stop()
		w = deliverytest.OpenWorld(t, path, deliverytest.WithReceipts) // matches receipts at startup
		deliverytest.WaitUntil(t, "the receipt found its delivery", func() bool { return w.ReadStored(d.ID.Notification).State == notifier.StateDelivered })
		deliverytest.WaitUntil(t, "the stored receipt is deleted", func() bool {
			found, _, err := w.Ledger.KeptReceipts(t.Context(), time.Hour, 1)
			return err == nil && len(found) == 0
		})
	})
}
