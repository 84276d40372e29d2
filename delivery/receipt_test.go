package delivery_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

// receiptProvider is a provider whose callbacks are JSON receipts with a dummy signature.
type receiptProvider struct{ *provider }

func (receiptProvider) Receipts(_ string, h http.Header, body []byte) (all []notifier.Receipt, err error) {
	if h.Get("Signed") == "" {
		return nil, &notifier.Error{Code: notifier.CodeUnauthenticated, Message: "who are you?"}
	}
	return all, json.Unmarshal(body, &all)
}

// withReceipts configures two accounts that accept receipts. The policies use the first.
func withReceipts(c *delivery.Config, policies map[string]string) {
	for name, body := range policies {
		policies[name] = strings.Replace(body, "{channel: apns}", "{channel: apns, account: shop}", 1)
	}
	p, _ := c.Accounts[notifier.ChannelAPNs]["shop"].Channel.(*provider)
	c.Accounts[notifier.ChannelAPNs] = map[string]delivery.Account{"shop": {Channel: receiptProvider{p}}, "other": {Channel: receiptProvider{p}}}
}

// postReceipt simulates one provider callback for an account.
func (w *world) postReceipt(account string, r ...notifier.Receipt) {
	w.t.Helper()
	body, err := json.Marshal(r)
	if err != nil {
		w.t.Fatal(err)
	}
	if err := w.engine.Receive(w.t.Context(), account, "", http.Header{"Signed": {"yes"}}, body); err != nil {
		w.t.Error(err)
	}
}

func newReceipt(id notifier.DeliveryID, s notifier.State, r notifier.Reason) notifier.Receipt {
	return notifier.Receipt{Delivery: id, State: s, Reason: r, ProviderStatus: "5 " + string(r), ProviderID: "m-1"}
}

func TestReceive_ResolvesUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := newWorld(t, withReceipts, withRegistry(reg))
		w.provider.answer = scriptResults(lostReply)
		d := w.waitEnded(w.accept(newRequest("nudge", "k")).ID)
		if d.State != notifier.StateUnknown {
			t.Fatalf("got %s, want unknown", d.State)
		}
		for _, step := range []struct{ says, want notifier.State }{
			{notifier.StateSent, notifier.StateSent}, {notifier.StateDelivered, notifier.StateDelivered},
			{notifier.StateDelivered, notifier.StateDelivered}, {notifier.StateSent, notifier.StateDelivered},
		} {
			w.postReceipt("apns.shop", newReceipt(d.ID, step.says, ""))
			if got := w.summarizeEnd(w.readStored(d.ID.Notification)); got != (endSummary{step.want, "", 1, 1}) {
				t.Errorf("after %s: got %+v, want %s", step.says, got, step.want)
			}
		}
		for label, want := range map[string]float64{"unknown": 1, "sent": 1, "delivered": 1} {
			if got := sumCounterByLabel(t, reg, "notifier_finished_total", label); got != want {
				t.Errorf("finished as %s: got %v, want %v", label, got, want)
			}
		}
		if got := sumCounterByLabel(t, reg, "notifier_repeats_total", "receipt"); got != 2 {
			t.Errorf("got %v repeats, want 2", got)
		}
		if got := sumGauge(t, reg, "notifier_unknown_deliveries"); got != 0 {
			t.Errorf("got %v unknown deliveries, want none", got)
		}
	})
}

func TestReceive_OverlappingCallbacksCountOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const messages = 20
		reg := prometheus.NewRegistry()
		w := newWorld(t, withReceipts, withRegistry(reg))
		for i := range messages {
			id := w.waitEnded(w.accept(newRequest("nudge", numberedKey(i))).ID).ID
			delivered := newReceipt(id, notifier.StateDelivered, "")
			otherCopy := delivered
			otherCopy.ProviderID = "m-2"
			var callbacks sync.WaitGroup
			for _, r := range []notifier.Receipt{newReceipt(id, notifier.StateSent, ""), delivered, delivered, otherCopy} {
				callbacks.Go(func() { w.postReceipt("apns.shop", r) })
			}
			callbacks.Wait()
		}
		if got := sumCounterByLabel(t, reg, "notifier_finished_total", "delivered"); got != messages {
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
		want   endSummary
	}{
		"send first, lost":             {"alert", lostReply, notifier.StateSent, "", endSummary{notifier.StateSent, "", 1, 1}},
		"send first, lost, delivered":  {"alert", lostReply, notifier.StateDelivered, "", endSummary{notifier.StateDelivered, "", 1, 1}},
		"send first, lost, refused":    {"alert", lostReply, notifier.StateRejected, notifier.ReasonRefused, endSummary{notifier.StateRejected, notifier.ReasonRefused, 1, 1}},
		"send first, sent":             {"alert", newResult(notifier.OutcomeSent, ""), notifier.StateDelivered, "", endSummary{notifier.StateDelivered, "", 1, 1}},
		"claim first, lost, delivered": {"nudge", lostReply, notifier.StateDelivered, "", endSummary{notifier.StateDelivered, "", 1, 1}},
		"claim first, sent":            {"nudge", newResult(notifier.OutcomeSent, ""), notifier.StateDelivered, "", endSummary{notifier.StateDelivered, "", 1, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				reg := prometheus.NewRegistry()
				w := newWorld(t, withReceipts, withRegistry(reg))
				w.provider.answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
					w.postReceipt("apns.shop", newReceipt(c.Delivery.ID, tc.says, tc.reason))
					return tc.answer
				}
				d := w.waitEnded(w.accept(newRequest(tc.typ, "k")).ID)
				if diff := cmp.Diff(tc.want, w.summarizeEnd(d)); diff != "" {
					t.Errorf("(-want +got):\n%s", diff)
				}
				if got := sumCounterByLabel(t, reg, "notifier_finished_total", string(tc.want.State)); got != 1 {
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
		"dead":                                   {newReceipt(notifier.DeliveryID{}, notifier.StateRejected, notifier.ReasonInvalidAddress), time.Time{}, notifier.CauseInvalidAddress},
		"invalid before it was registered again": {notifier.Receipt{State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress, At: died}, died.Add(time.Hour), ""},
		"refused":                                {newReceipt(notifier.DeliveryID{}, notifier.StateRejected, notifier.ReasonRefused), time.Time{}, ""},
		"delivered":                              {newReceipt(notifier.DeliveryID{}, notifier.StateDelivered, ""), time.Time{}, ""},
		"complaint":                              {notifier.Receipt{State: notifier.StateDelivered, Complaint: true}, time.Time{}, notifier.CauseComplaint},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, withReceipts)
			began := time.Now()
			d := w.waitEnded(w.accept(requestTo("nudge", "k", "x", tc.registered)).ID)
			ended := time.Now()
			tc.receipt.Delivery = d.ID
			w.postReceipt("apns.shop", tc.receipt)
			list := w.listSuppressions()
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
			w.unsuppress(list[0].ID)
			w.postReceipt("apns.shop", tc.receipt)
			if list := w.listSuppressions(); len(list) != 0 {
				t.Errorf("a duplicate receipt created %+v", list)
			}
		})
	}
}

func TestReceive_SuppressionBrakeApplies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withReceipts)
		for i := range 20 {
			d := w.waitEnded(w.accept(newRequest("nudge", numberedKey(i))).ID)
			w.postReceipt("apns.shop", newReceipt(d.ID, notifier.StateRejected, notifier.ReasonInvalidAddress))
		}
		if n := len(w.listSuppressions()); n != 10 {
			t.Errorf("got %d suppressions, want 10 and then no more", n)
		}
	})
}

func TestReceive_IgnoredReceipts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "notifier.db")
		w := openWorld(t, path, withReceipts)
		d := w.waitEnded(w.accept(newRequest("nudge", "k")).ID)
		w.postReceipt("apns.other", newReceipt(d.ID, notifier.StateRejected, notifier.ReasonInvalidAddress))
		w.postReceipt("apns.shop", newReceipt(notifier.DeliveryID{Notification: notifier.ID{1}}, notifier.StateDelivered, ""))
		for account, want := range map[string]notifier.Code{"apns.shop": notifier.CodeUnauthenticated, "apns": notifier.CodeNotFound,
			"apns.none": notifier.CodeNotFound, "sms.shop": notifier.CodeNotFound, "": notifier.CodeNotFound} {
			var e *notifier.Error
			if err := w.engine.Receive(t.Context(), account, "", nil, []byte("[]")); !errors.As(err, &e) || e.Code != want {
				t.Errorf("%q: got %v, want %s", account, err, want)
			}
		}
		if got := w.readStored(d.ID.Notification); got.State != notifier.StateSent || len(got.Receipts) != 0 || len(w.listSuppressions()) != 0 {
			t.Errorf("got %+v, want sent with no receipts or suppressions", got)
		}
	})
}

// An unmatched receipt is applied once its delivery appears in the ledger.
func TestReceive_UnmatchedIsAppliedLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "notifier.db")
		w := openWorld(t, path, withReceipts)
		d := w.waitEnded(w.accept(newRequest("nudge", "k")).ID)
		r := newReceipt(d.ID, notifier.StateDelivered, "")
		r.Channel, r.Account = notifier.ChannelAPNs, "shop"
		if err := w.ledger.KeepReceipt(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		w.stop()
		w = openWorld(t, path, withReceipts) // matches receipts at startup
		waitUntil(t, "the receipt found its delivery", func() bool { return w.readStored(d.ID.Notification).State == notifier.StateDelivered })
		waitUntil(t, "the stored receipt is deleted", func() bool {
			found, _, err := w.ledger.KeptReceipts(t.Context(), time.Hour, 1)
			return err == nil && len(found) == 0
		})
	})
}
