package delivery_test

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
)

func (w *world) suppress(s notifier.Suppression) notifier.Suppression {
	w.t.Helper()
	s.Tenant = "default"
	got, err := w.engine.Suppress(s)
	if err != nil {
		w.t.Fatal(err)
	}
	return got
}

func (w *world) unsuppress(id string) {
	w.t.Helper()
	if _, err := w.engine.Unsuppress("default", id, "ann", "a mistake"); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) listSuppressions() []notifier.Suppression {
	w.t.Helper()
	got, err := w.engine.Suppressions(w.t.Context(), notifier.SuppressionFilter{Tenant: "default", Limit: 1000})
	if err != nil {
		w.t.Fatal(err)
	}
	return got
}

// requestTo returns a request for one address with the given registration time.
func requestTo(typ, key, address string, registered time.Time) notifier.Request {
	r := newRequest(typ, key)
	r.To[notifier.ChannelAPNs] = []notifier.Address{{Value: address, RegisteredAt: registered}}
	return r
}

var suppressedEnd = endSummary{State: notifier.StateSuppressed, Reason: notifier.ReasonSuppression}

func TestSuppression_NoCallAndNoCap(t *testing.T) {
	t.Parallel()
	const capped = "channels: [{channel: apns}]\nexpires_after: 1h\nlease: 10s\ndata: {n: {required: true}}\n" +
		"caps: [{name: one, per: [recipient], limit: 1, window: 1h, then: suppress}]\n"
	for _, order := range []string{"claim_first", "send_first"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, withPolicy("capped", "order: "+order+"\n"+capped))
				address := w.suppress(notifier.Suppression{Address: notifier.Address{Value: "x"}})
				person := w.suppress(notifier.Suppression{Recipient: "u_1", Type: "capped"})
				w.suppress(notifier.Suppression{Recipient: "u_1", Type: "nudge"})
				for i, over := range []string{address.ID, person.ID} {
					got := w.summarizeEnd(w.waitEnded(w.accept(requestTo("capped", numberedKey(i), "x", time.Time{})).ID))
					if d := cmp.Diff(suppressedEnd, got); d != "" {
						t.Errorf("(-want +got):\n%s", d)
					}
					w.unsuppress(over)
				}
				// The suppression is gone, and the suppressed delivery did not count towards the frequency cap.
				got := w.summarizeEnd(w.waitEnded(w.accept(requestTo("capped", "free", "x", time.Time{})).ID))
				if d := cmp.Diff(endSummary{notifier.StateSent, "", 1, 1}, got); d != "" {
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
		w := newWorld(t)
		w.provider.answer = func(ctx context.Context, n int, c *channels.Call) channels.Result {
			if n == 1 {
				w.suppress(notifier.Suppression{Recipient: "u_1"})
			}
			return newResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost)
		}
		got := w.summarizeEnd(w.waitEnded(w.accept(newRequest("alert", "k")).ID))
		if d := cmp.Diff(endSummary{notifier.StateSuppressed, notifier.ReasonSuppression, 1, 1}, got); d != "" {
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
		{"bad payload", newResult(notifier.OutcomeRejected, notifier.ReasonBadContent), time.Time{}, 0},
		{"refused, by the address alone", newResult(notifier.OutcomeRejected, notifier.ReasonInvalidAddress), time.Time{}, 0},
		{"500", newResult(notifier.OutcomeUnknown, notifier.ReasonProviderError), time.Time{}, 0},
		{"429", busy, time.Time{}, 0},
	} {
		for _, typ := range []string{"nudge", "alert"} {
			t.Run(tc.name+", "+typ, func(t *testing.T) {
				t.Parallel()
				w := newWorld(t)
				w.provider.answer = scriptResults(tc.res)
				d := w.waitEnded(w.accept(requestTo(typ, "k", "x", tc.registered)).ID)
				if tc.res.Outcome == notifier.OutcomeInvalidAddress && d.State != notifier.StateRejected {
					t.Errorf("got %s, want it rejected", d.State)
				}
				if kept := tc.want == 0; tc.res.Outcome == notifier.OutcomeInvalidAddress && kept != (d.Reason == notifier.ReasonForbiddenAddress) {
					t.Errorf("got the reason %s with %d suppressions", d.Reason, tc.want)
				}
				list := w.listSuppressions()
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
	w := newWorld(t)
	w.provider.answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
		if c.Delivery.Address.RegisteredAt.IsZero() {
			return newResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress)
		}
		return newResult(notifier.OutcomeSent, "")
	}
	want := func(key string, registered time.Time, want endSummary) {
		t.Helper()
		if d := cmp.Diff(want, w.summarizeEnd(w.waitEnded(w.accept(requestTo("alert", key, "x", registered)).ID))); d != "" {
			t.Errorf("%s (-want +got):\n%s", key, d)
		}
	}
	want("first", time.Time{}, endSummary{notifier.StateRejected, notifier.ReasonInvalidAddress, 0, 1})
	want("second", time.Time{}, endSummary{notifier.StateSuppressed, notifier.ReasonSuppression, 0, 1})
	want("anew", time.Now().Add(time.Minute), endSummary{notifier.StateSent, "", 1, 2})
	w.unsuppress(w.listSuppressions()[0].ID)
	want("free", time.Time{}, endSummary{notifier.StateRejected, notifier.ReasonInvalidAddress, 0, 3})
}

func TestInvalidation_Brake(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const all = 200
		reg := prometheus.NewRegistry()
		w := newWorld(t, func(c *delivery.Config, _ map[string]string) { c.Registerer = reg })
		w.provider.answer = func(context.Context, int, *channels.Call) channels.Result {
			return newResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress)
		}
		ids := make([]notifier.ID, all)
		for i := range ids {
			ids[i] = w.accept(newRequest([]string{"alert", "nudge"}[i%2], numberedKey(i))).ID
		}
		for _, id := range ids {
			if d := w.waitEnded(id); d.State != notifier.StateRejected {
				t.Fatalf("got %s, want all rejected", d.State)
			}
		}
		if got := len(w.listSuppressions()); got != 10 {
			t.Errorf("got %d suppressions of %d dead addresses, want a fifth of 50", got, all)
		}
		const part = "invalidation:apns.shop"
		if got := w.listDegraded(); !slices.Contains(got, part) {
			t.Errorf("degraded: got %v, want %s", got, part)
		}
		if got := sumGauge(t, reg, "notifier_degraded", part); got != 1 {
			t.Errorf("notifier_degraded of it: got %v, want 1", got)
		}
	})
}

// An SMS STOP suppresses only that type and does not count towards the invalid-address limit.
func TestInvalidation_Stop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const all = 30
		w := newWorld(t)
		w.provider.answer = func(context.Context, int, *channels.Call) channels.Result {
			return channels.Result{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress, Cause: notifier.CauseStop, ProviderStatus: "400 21610"}
		}
		for i := range all {
			w.waitEnded(w.accept(newRequest("nudge", numberedKey(i))).ID)
		}
		list := w.listSuppressions()
		for _, s := range list {
			if s.Cause != notifier.CauseStop || s.Type != "nudge" || s.By != notifier.ByProvider || !strings.HasPrefix(s.Evidence, "400 21610; dlv_") {
				t.Errorf("got %+v", s)
			}
		}
		if len(list) != all || slices.Contains(w.listDegraded(), "invalidation:apns.shop") {
			t.Errorf("got %d suppressions, degraded %v; want %d, and no brake", len(list), w.listDegraded(), all)
		}
		again := requestTo("nudge", "again", list[0].Address.Value, time.Now().Add(time.Hour))
		if got := w.summarizeEnd(w.waitEnded(w.accept(again).ID)); got.State != notifier.StateSuppressed {
			t.Errorf("registered again: got %s, want suppressed: only the recipient can undo a STOP", got.State)
		}
		w.provider.answer = nil
		if got := w.summarizeEnd(w.waitEnded(w.accept(requestTo("alert", "other", list[0].Address.Value, time.Time{})).ID)); got.State != notifier.StateSent {
			t.Errorf("another type: got %s, want it sent", got.State)
		}
	})
}

func TestInvalidation_WithItsOutcome(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.provider.answer = scriptResults(newResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress))
		w.ledger.setFaults(nil, func() error { return errors.New("ledger unavailable") })
		id := w.accept(requestTo("alert", "k", "x", time.Time{})).ID
		waitUntil(t, "an outcome that is not written", func() bool { return w.engine.Unwritten() > 0 })
		if got := w.listSuppressions(); len(got) != 0 {
			t.Errorf("got %+v before the outcome", got)
		}
		w.ledger.setFaults(nil, nil)
		if d := w.waitEnded(id); d.State != notifier.StateRejected || len(w.listSuppressions()) != 1 {
			t.Errorf("got %s with %d suppressions, want it rejected, with one", d.State, len(w.listSuppressions()))
		}
	})
}

func TestSuppressFromReceipt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		now := time.Now()
		d := &notifier.Delivery{Tenant: "default", Lane: notifier.Lane{Channel: notifier.ChannelAPNs, Account: "shop"},
			Address: notifier.Address{Value: "x", RegisteredAt: now}}
		say := func(cause notifier.SuppressionCause, since time.Time) {
			t.Helper()
			for range 2 { // receipts can be duplicated
				if err := delivery.SuppressFromReceipt(t.Context(), w.engine.Engine, d, cause, "a receipt", since); err != nil {
					t.Fatal(err)
				}
			}
		}
		say(notifier.CauseInvalidAddress, now.Add(-time.Second))
		if got := w.listSuppressions(); len(got) != 0 {
			t.Errorf("registered later: got %+v, want none", got)
		}
		say(notifier.CauseInvalidAddress, now)
		say(notifier.CauseComplaint, time.Time{})
		var got []string
		for _, s := range w.listSuppressions() {
			got = append(got, fmt.Sprint(s.Cause, " ", s.Address.Value, " ", s.Channel, " ", s.Evidence, " ", s.By))
		}
		slices.Sort(got)
		if d := cmp.Diff([]string{"complaint x apns a receipt provider", "invalid_address x apns a receipt provider"}, got); d != "" {
			t.Errorf("(-want +got):\n%s", d)
		}
		d.Address = notifier.Address{}
		for i := range 100 {
			d.Address.Value = numberedKey(i)
			say(notifier.CauseInvalidAddress, time.Time{})
		}
		if got := len(w.listSuppressions()); got > 2+10 {
			t.Errorf("got %d suppressions, want automatic suppression suspended", got)
		}
	})
}

func TestSuppress_Invalid(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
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
			_, err := w.engine.Suppress(tc.s)
			var own *notifier.Error
			if !errors.As(err, &own) || own.Code != tc.code || own.Field != tc.field {
				t.Errorf("%s: got %v, want %s for field %s", name, err, tc.code, tc.field)
			}
		}
	})
}
