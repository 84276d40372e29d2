package recipients

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func listSuppressions(w *deliverytest.World) []notifier.Suppression {
	w.T.Helper()
	got, err := w.Engine.Suppressions(w.T.Context(), notifier.SuppressionFilter{Tenant: "default", Limit: 1000})
	if err != nil {
		w.T.Fatal(err)
	}
	return got
}

var suppressedEnd = deliverytest.EndSummary{State: notifier.StateSuppressed, Reason: notifier.ReasonSuppression}

func TestSuppression_NoCallAndNoCap(t *testing.T) {
	t.Parallel()
	const capped = "channels: [{channel: apns}]\nexpires_after: 1h\nlease: 10s\ndata: {n: {required: true}}\n" +
		"caps: [{name: one, per: [recipient], limit: 1, window: 1h, then: suppress}]\n"
	for _, order := range []string{"claim_first", "send_first"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewWorld(t, deliverytest.WithPolicy("capped", "order: "+order+"\n"+capped))
				address := w.Suppress(notifier.Suppression{Address: notifier.Address{Value: "x"}})
				person := w.Suppress(notifier.Suppression{Recipient: "u_1", Type: "capped"})
				w.Suppress(notifier.Suppression{Recipient: "u_1", Type: "nudge"})
				for i, over := range []string{address.ID, person.ID} {
					got := w.SummarizeEnd(w.WaitEnded(w.Accept(deliverytest.RequestTo("capped", deliverytest.NumberedKey(i), "x", time.Time{})).ID))
					if d := cmp.Diff(suppressedEnd, got); d != "" {
						t.Errorf("(-want +got):\n%s", d)
					}
					w.Unsuppress(over)
				}
				// The suppression is gone, and the suppressed delivery did not count towards the frequency cap.
				got := w.SummarizeEnd(w.WaitEnded(w.Accept(deliverytest.RequestTo("capped", "free", "x", time.Time{})).ID))
				if d := cmp.Diff(deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}, got); d != "" {
					t.Errorf("after unsuppressing (-want +got):\n%s", d)
				}
			})
		})
	}
}

// A suppression added between attempts ends the delivery. Its possible_effects still includes the earlier attempts.
func TestSuppression_BetweenAttempts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		w.Provider.Answer = func(ctx context.Context, n int, c *channels.Call) channels.Result {
			if n == 1 {
				w.Suppress(notifier.Suppression{Recipient: "u_1"})
			}
			return deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost)
		}
		got := w.SummarizeEnd(w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID))
		if d := cmp.Diff(deliverytest.EndSummary{State: notifier.StateSuppressed, Reason: notifier.ReasonSuppression, Possible: 1, Requests: 1}, got); d != "" {
			t.Errorf("(-want +got):\n%s", d)
		}
	})
}

func TestInvalidation_OnlyForInvalidAddress(t *testing.T) {
	t.Parallel()
	died := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	gone := channels.Result{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress, ProviderStatus: "410 Unregistered", InvalidSince: died}
	undated := gone
	undated.InvalidSince = time.Time{}
	busy := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, RetryAfter: time.Millisecond}
	for _, tc := range []struct {
		name       string
		res        channels.Result
		registered time.Time
		want       int
	}{
		{"410, registered before", gone, died.Add(-time.Hour), 1},
		{"410, registered just then", gone, died, 1},
		{"410, registration unknown", gone, time.Time{}, 1},
		{"410, registered after", gone, died.Add(time.Millisecond), 0},
		{"dead, no time given", undated, died, 1},
		{"dead, no time given, registered in the future", undated, time.Now().Add(time.Hour), 1}, // a future registration time is treated as now
		{"bad payload", deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonBadContent), time.Time{}, 0},
		{"refused, by the address alone", deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonInvalidAddress), time.Time{}, 0},
		{"500", deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError), time.Time{}, 0},
		{"429", busy, time.Time{}, 0},
	} {
		for _, typ := range []string{"nudge", "alert"} {
			t.Run(tc.name+", "+typ, func(t *testing.T) {
				t.Parallel()
				w := deliverytest.NewWorld(t)
				w.Provider.Answer = deliverytest.ScriptResults(tc.res)
				d := w.WaitEnded(w.Accept(deliverytest.RequestTo(typ, "k", "x", tc.registered)).ID)
				if tc.res.Outcome == notifier.OutcomeInvalidAddress && d.State != notifier.StateRejected {
					t.Errorf("got %s, want it rejected", d.State)
				}
				if kept := tc.want == 0; tc.res.Outcome == notifier.OutcomeInvalidAddress && kept != (d.Reason == notifier.ReasonForbiddenAddress) {
					t.Errorf("got the reason %s with %d suppressions", d.Reason, tc.want)
				}
				list := listSuppressions(w)
				if len(list) != tc.want {
					t.Fatalf("got %+v, want %d", list, tc.want)
				}
				for _, s := range list {
					if s.Address.Value != "x" || s.Channel != notifier.ChannelAPNs || s.Type != "" || s.Cause != notifier.CauseInvalidAddress || s.By != notifier.ByProvider {
						t.Errorf("got %+v", s)
					}
					for _, part := range []string{"410 Unregistered", d.ID.String()} {
						if !strings.Contains(s.Evidence, part) {
							t.Errorf("the evidence is %q, want %q in it", s.Evidence, part)
						}
					}
					if !tc.res.InvalidSince.IsZero() && (!s.Since.Equal(died) || !strings.Contains(s.Evidence, "dead since 2026-01-02T03:04:05Z")) {
						t.Errorf("got Since %v and evidence %q", s.Since, s.Evidence)
					}
				}
			})
		}
	}
}

// Nothing more is sent to an invalid address until it is registered again or unsuppressed.
func TestInvalidation_LastsUntilRegisteredAgain(t *testing.T) {
	t.Parallel()
	w := deliverytest.NewWorld(t)
	w.Provider.Answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
		if c.Delivery.Address.RegisteredAt.IsZero() {
			return deliverytest.NewResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress)
		}
		return deliverytest.NewResult(notifier.OutcomeSent, "")
	}
	want := func(key string, registered time.Time, want deliverytest.EndSummary) {
		t.Helper()
		if d := cmp.Diff(want, w.SummarizeEnd(w.WaitEnded(w.Accept(deliverytest.RequestTo("alert", key, "x", registered)).ID))); d != "" {
			t.Errorf("%s (-want +got):\n%s", key, d)
		}
	}
	want("first", time.Time{}, deliverytest.EndSummary{State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress, Possible: 0, Requests: 1})
	want("second", time.Time{}, deliverytest.EndSummary{State: notifier.StateSuppressed, Reason: notifier.ReasonSuppression, Possible: 0, Requests: 1})
	want("anew", time.Now().Add(time.Minute), deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 2})
	w.Unsuppress(listSuppressions(w)[0].ID)
	want("free", time.Time{}, deliverytest.EndSummary{State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress, Possible: 0, Requests: 3})
}

func TestInvalidation_Brake(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const all = 200
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t, func(c *delivery.Config, _ map[string]string) { c.Registerer = reg })
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			return deliverytest.NewResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress)
		}
		ids := make([]notifier.ID, all)
		for i := range ids {
			ids[i] = w.Accept(deliverytest.NewRequest([]string{"alert", "nudge"}[i%2], deliverytest.NumberedKey(i))).ID
		}
		for _, id := range ids {
			if d := w.WaitEnded(id); d.State != notifier.StateRejected {
				t.Fatalf("got %s, want all rejected", d.State)
			}
		}
		if got := len(listSuppressions(w)); got != 10 {
			t.Errorf("got %d suppressions of %d dead addresses, want a fifth of 50", got, all)
		}
		const part = "invalidation:apns.shop"
		if got := w.ListDegraded(); !slices.Contains(got, part) {
			t.Errorf("degraded: got %v, want %s", got, part)
		}
		if got := deliverytest.SumGauge(t, reg, "notifier_degraded", part); got != 1 {
			t.Errorf("notifier_degraded of it: got %v, want 1", got)
		}
	})
}

// An SMS STOP suppresses only that type and does not count towards the invalid-address limit.
func TestInvalidation_Stop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const all = 30
		w := deliverytest.NewWorld(t)
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			return channels.Result{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress, Cause: notifier.CauseStop, ProviderStatus: "400 21610"}
		}
		for i := range all {
			w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i))).ID)
		}
		list := listSuppressions(w)
		for _, s := range list {
			if s.Cause != notifier.CauseStop || s.Type != "nudge" || s.By != notifier.ByProvider || !strings.HasPrefix(s.Evidence, "400 21610; dlv_") {
				t.Errorf("got %+v", s)
			}
		}
		if len(list) != all || slices.Contains(w.ListDegraded(), "invalidation:apns.shop") {
			t.Errorf("got %d suppressions, degraded %v; want %d, and no brake", len(list), w.ListDegraded(), all)
		}
		again := deliverytest.RequestTo("nudge", "again", list[0].Address.Value, time.Now().Add(time.Hour))
		if got := w.SummarizeEnd(w.WaitEnded(w.Accept(again).ID)); got.State != notifier.StateSuppressed {
			t.Errorf("registered again: got %s, want suppressed: only the recipient can undo a STOP", got.State)
		}
		w.Provider.Answer = nil
		if got := w.SummarizeEnd(w.WaitEnded(w.Accept(deliverytest.RequestTo("alert", "other",
			list[0].Address.Value, time.Time{})).ID)); got.State != notifier.StateSent {
			t.Errorf("another type: got %s, want it sent", got.State)
		}
	})
}

func TestInvalidation_WithItsOutcome(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.NewResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress))
		w.Ledger.SetFaults(nil, func() error { return errors.New("ledger unavailable") })
		id := w.Accept(deliverytest.RequestTo("alert", "k", "x", time.Time{})).ID
		deliverytest.WaitUntil(t, "an outcome that is not written", func() bool { return w.Engine.Unwritten() > 0 })
		if got := listSuppressions(w); len(got) != 0 {
			t.Errorf("got %+v before the outcome", got)
		}
		w.Ledger.SetFaults(nil, nil)
		if d := w.WaitEnded(id); d.State != notifier.StateRejected || len(listSuppressions(w)) != 1 {
			t.Errorf("got %s with %d suppressions, want it rejected, with one", d.State, len(listSuppressions(w)))
		}
	})
}

func TestSuppressFromReceipt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		now := time.Now()
		d := &notifier.Delivery{Tenant: "default", Lane: notifier.Lane{Channel: notifier.ChannelAPNs, Account: "shop"},
			Address: notifier.Address{Value: "x", RegisteredAt: now}}
		say := func(cause notifier.SuppressionCause, since time.Time) {
			t.Helper()
			for range 2 { // receipts can be duplicated
				if err := w.Engine.PrepareFromReceipt(d, cause, "a receipt", since)(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
		}
		say(notifier.CauseInvalidAddress, now.Add(-time.Second))
		if got := listSuppressions(w); len(got) != 0 {
			t.Errorf("registered later: got %+v, want none", got)
		}
		say(notifier.CauseInvalidAddress, now)
		say(notifier.CauseComplaint, time.Time{})
		var got []string
		for _, s := range listSuppressions(w) {
			got = append(got, fmt.Sprint(s.Cause, " ", s.Address.Value, " ", s.Channel, " ", s.Evidence, " ", s.By))
		}
		slices.Sort(got)
		if d := cmp.Diff([]string{"complaint x apns a receipt provider", "invalid_address x apns a receipt provider"}, got); d != "" {
			t.Errorf("(-want +got):\n%s", d)
		}
		d.Address = notifier.Address{}
		for i := range 100 {
			d.Address.Value = deliverytest.NumberedKey(i)
			say(notifier.CauseInvalidAddress, time.Time{})
		}
		if got := len(listSuppressions(w)); got > 2+10 {
			t.Errorf("got %d suppressions, want automatic suppression suspended", got)
		}
	})
}

func TestSuppress_Invalid(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		address := notifier.Address{Value: "x"}
		for name, tc := range map[string]struct {
			s     notifier.Suppression
			code  notifier.Code
			field string
		}{
			"no address or recipient":         {notifier.Suppression{Channel: notifier.ChannelAPNs}, notifier.CodeInvalid, "address"},
			"both address and recipient":      {notifier.Suppression{Address: address, Recipient: "u_1"}, notifier.CodeInvalid, "address"},
			"no such cause":                   {notifier.Suppression{Recipient: "u_1", Cause: "dislike"}, notifier.CodeInvalid, "cause"},
			"invalid_address for a recipient": {notifier.Suppression{Recipient: "u_1", Cause: notifier.CauseInvalidAddress}, notifier.CodeInvalid, "cause"},
			"no such channel":                 {notifier.Suppression{Address: address, Channel: "pigeon"}, notifier.CodeInvalid, "channel"},
			"no such type":                    {notifier.Suppression{Address: address, Type: "none"}, notifier.CodeUnknownType, "type"},
		} {
			_, err := w.Engine.Suppress(tc.s)
			var own *notifier.Error
			if !errors.As(err, &own) || own.Code != tc.code || own.Field != tc.field {
				t.Errorf("%s: got %v, want %s for field %s", name, err, tc.code, tc.field)
			}
		}
	})
}
