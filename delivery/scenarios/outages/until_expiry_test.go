package outages

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// countFailures returns how many deliveries have counted toward a failing type.
func countFailures(w *deliverytest.World) (n int64) {
	w.T.Helper()
	time.Sleep(time.Minute) // for the next write
	stored, err := w.Ledger.Tallies(w.T.Context(), tally.Outcomes("default"), time.Now().Add(-time.Hour), time.Minute)
	if err != nil {
		w.T.Fatal(err)
	}
	for _, row := range stored {
		if row.Metric != tally.OK {
			n += row.Count
		}
	}
	return n
}

// A delivery that keeps failing counts once, long before it expires.
func TestUntilExpiry_CountsOnce(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		policy string
		result channels.Result
		loss   notifier.Reason
		end    notifier.State
	}{
		"5xx": {deliverytest.UnlimitedAlert, deliverytest.Result500, notifier.ReasonUnknownsUsed, notifier.StateUnknown},
		"5xx with a cooldown": {deliverytest.UnlimitedAlert + deliverytest.CapOf(1, "10s"),
			deliverytest.Result500, notifier.ReasonUnknownsUsed, notifier.StateUnknown},
		"transient rejection": {deliverytest.UnlimitedAlert, deliverytest.RespondTransient.Result, notifier.ReasonAttemptsUsed, notifier.StateExpired},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				reg := prometheus.NewRegistry()
				w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", tc.policy), func(c *delivery.Config, _ map[string]string) { c.Registerer = reg })
				w.FailKeys(tc.result, map[string]int{"k": alwaysFails})
				id := w.Accept(deliverytest.NewRequest("alert", "k")).ID
				check := func(state notifier.State, ended float64) {
					t.Helper()
					if got := countFailures(w); got != 1 {
						t.Errorf("%s: counted %d times toward a failing type, want once", state, got)
					}
					if d := w.ReadStored(id); d.State != state {
						t.Errorf("got %s (%s), want %s", d.State, d.Reason, state)
					}
					all, _ := deliverytest.ReadMetric(t, reg, "notifier_likely_losses_total", "")
					if got, _ := deliverytest.ReadMetric(t, reg, "notifier_likely_losses_total", string(tc.loss)); got != 1 || all != 1 {
						t.Errorf("%s: got %v likely losses, %v of them as %s; want one", state, all, got, tc.loss)
					}
					if got, _ := deliverytest.ReadMetric(t, reg, "notifier_likely_losses_ended_total", ""); got != ended {
						t.Errorf("%s: got %v ended likely losses, want %v", state, got, ended)
					}
				}
				time.Sleep(2 * time.Minute)
				check(notifier.StatePending, 0)
				time.Sleep(8 * time.Minute)
				check(tc.end, 1)
				if got := w.Provider.RequestCount(); got > 25 {
					t.Errorf("got %d requests, want at most 25", got)
				}
			})
		})
	}
}

// A push that expires as unknown before its usual limit must reach the alerts as an expiry does.
func TestUntilExpiry_ExpiryAsUnknownIsALikelyLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.UnlimitedAlert),
			func(c *delivery.Config, _ map[string]string) { c.Registerer = reg })
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.Result500, deliverytest.Result500,
			deliverytest.Result500, deliverytest.RespondRetryAfter(time.Hour).Result)
		id := w.Accept(deliverytest.NewRequest("alert", "k")).ID
		time.Sleep(11 * time.Minute)
		if d := w.ReadStored(id); d.State != notifier.StateUnknown {
			t.Errorf("got %s, want unknown", d.State)
		}
		if got, _ := deliverytest.ReadMetric(t, reg, "notifier_likely_losses_total", string(notifier.ReasonTooLate)); got != 1 || countFailures(w) != 1 {
			t.Errorf("got %v likely losses and %d failures, want one of each", got, countFailures(w))
		}
	})
}

func TestUntilExpiry_MeetsALateRecovery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.UnlimitedAlert))
		recovery := time.Now().Add(8*time.Minute + 55*time.Second)
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			if time.Now().Before(recovery) {
				return deliverytest.Result500
			}
			return deliverytest.NewResult(notifier.OutcomeSent, notifier.ReasonNone)
		}
		id := w.Accept(deliverytest.NewRequest("alert", "k")).ID
		time.Sleep(10 * time.Minute)
		if d := w.ReadStored(id); d.State != notifier.StateSent {
			t.Errorf("got %s (%s), want sent", d.State, d.Reason)
		}
	})
}

func TestRetryCounter_BoundsAStormAcrossADataLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewSharedStore()
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.UnlimitedAlert+deliverytest.CapOf(3, "5m")), s.InstallInto)
		w.FailKeys(deliverytest.Result500, map[string]int{"k": 3, "third": 1})
		id := w.Accept(deliverytest.NewRequest("alert", "k")).ID
		time.Sleep(time.Minute)
		d := w.ReadFirstDeliveryView(id)
		if d.Reason != notifier.ReasonRetryCounter || w.Provider.RequestCount() != 3 {
			t.Fatalf("got %+v after %d requests, want a wait for the retry counter after 3", d, w.Provider.RequestCount())
		}
		s.LoseData()
		time.Sleep(10 * time.Second)
		usage, err := w.Engine.CapUsage(t.Context(), notifier.CapQuery{Tenant: "default", Recipient: deliverytest.NewRequest("alert", "k").Recipient})
		if err != nil || len(usage) != 1 || *usage[0].Count != 1 || *usage[0].RetryCount != 2 || usage[0].RetryLimit != 2 {
			t.Fatalf("got %+v, %v after the rebuild; want one message and two of two retries", usage, err)
		}
		w.WantSent("alert", "second")
		w.Accept(deliverytest.NewRequest("alert", "third"))
		time.Sleep(time.Minute)
		w.WantCapped("fourth")
		if got := w.Provider.RequestCount(); got != 5 {
			t.Errorf("got %d requests, want 5: the third message must find the retry counter full", got)
		}
		if got := countFailures(w); got != 2 {
			t.Errorf("got %d failures, want the two messages that wait", got)
		}
		time.Sleep(3 * time.Minute)
		if d := w.ReadStored(id); d.State != notifier.StateSent {
			t.Errorf("got %s (%s), want sent once the counter has room", d.State, d.Reason)
		}
	})
}

func TestRetryCounter_Full(t *testing.T) {
	t.Parallel()
	const (
		timing = "order: send_first\nexpires_after: 1h\nretry: {initial: 100ms, max: 100ms}\n"
		push   = timing + "channels: [apns]\n"
	)
	deliverytest.RunScenario(t, "no room before the expiry", push+deliverytest.CapOf(1, "2h"), func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.RespondLost, deliverytest.RespondLost)
		s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), "unknown unknowns_used")
		s.WantCalls("k:shop k:shop", 0)
	})
	route := timing + "route: first\nchannels: [{channel: apns, give_up_after: 20m}, {channel: email, account: main}]\n"
	deliverytest.RunScenario(t, "next hop", route+deliverytest.CapOf(1, "10m"), func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.RespondLost, deliverytest.RespondLost)
		s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), "unknown unknowns_used, sent")
	})
	deliverytest.RunScenario(t, "cap that pauses",
		push+"caps: [{name: all, scope: tenant, limit: 2, window: 1m, then: pause}]\n", func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondLost, deliverytest.RespondLost)
			id := s.Submit(deliverytest.NoteRequest("k"))
			time.Sleep(10 * time.Second)
			s.WantStates(id, "pending retry_counter")
			s.WantEnd(s.Submit(deliverytest.NoteRequest("next")), "sent")
			s.WantEnd(id, "sent")
		})
	deliverytest.RunScenario(t, "unsent retry", push+deliverytest.CapOf(1, "2h"), func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.RespondLost, deliverytest.RespondRetryAfter(time.Minute))
		id := s.Submit(deliverytest.NoteRequest("k"))
		time.Sleep(10 * time.Second)
		s.WantEnd(s.Submit(deliverytest.NoteRequest("next")), "suppressed capped")
		s.WantEnd(id, "sent")
	})
}

// A code's repeated retries wait for the live check instead of failing, which would leave it in a long backoff.
func TestUntilExpiry_LoneCodeFollowsARecovery(t *testing.T) {
	t.Parallel()
	for _, outage := range []time.Duration{90 * time.Second, 2 * time.Minute, 3 * time.Minute, 4 * time.Minute} {
		tc := deliverytest.QuietCase{
			QuietOutage: deliverytest.QuietOutage{Check: deliverytest.FailsWithSends, Phases: deliverytest.FailFor(outage, deliverytest.Result500),
				Traffic: []deliverytest.MessageStream{deliverytest.SendAt("code", 0, 1)}},
			Want: map[string]deliverytest.ArrivalLimits{"code": {Lost: 0, Delay: 15 * time.Second}},
		}
		t.Run(outage.String(), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, tc.Run)
		})
	}
}
