package delivery_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/storage/tally"
)

// unlimitedAlert sets no retry limits.
const unlimitedAlert = "order: send_first\nchannels: [apns]\nexpires_after: 10m\nlease: 10s\ndata: {n: {required: true}}\n" +
	"retry: {initial: 100ms, factor: 1, max: 100ms}\n"

func capOf(limit int, window string) string {
	return fmt.Sprintf("caps: [{name: few, limit: %d, window: %s}]\n", limit, window)
}

// failKeys makes the given number of requests fail for each idempotency key.
func (w *world) failKeys(res channels.Result, failures map[string]int) {
	w.provider.answer = func(_ context.Context, n int, c *channels.Call) channels.Result {
		if n <= failures[c.Delivery.Key] {
			return res
		}
		return newResult(notifier.OutcomeSent, notifier.ReasonNone)
	}
}

// countFailures returns how many deliveries have counted toward a failing type.
func (w *world) countFailures() (n int64) {
	w.t.Helper()
	time.Sleep(time.Minute) // for the next write
	stored, err := w.ledger.Tallies(w.t.Context(), tally.Outcomes("default"), time.Now().Add(-time.Hour), time.Minute)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, row := range stored {
		if row.State != tally.OK {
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
		"5xx":                 {unlimitedAlert, result500, notifier.ReasonUnknownsUsed, notifier.StateUnknown},
		"5xx with a cooldown": {unlimitedAlert + capOf(1, "10s"), result500, notifier.ReasonUnknownsUsed, notifier.StateUnknown},
		"transient rejection": {unlimitedAlert, respondTransient.Result, notifier.ReasonAttemptsUsed, notifier.StateExpired},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				reg := prometheus.NewRegistry()
				w := newWorld(t, withPolicy("alert", tc.policy), func(c *delivery.Config, _ map[string]string) { c.Registerer = reg })
				w.failKeys(tc.result, map[string]int{"k": alwaysFails})
				id := w.accept(newRequest("alert", "k")).ID
				check := func(state notifier.State, ended float64) {
					t.Helper()
					if got := w.countFailures(); got != 1 {
						t.Errorf("%s: counted %d times toward a failing type, want once", state, got)
					}
					if d := w.readStored(id); d.State != state {
						t.Errorf("got %s (%s), want %s", d.State, d.Reason, state)
					}
					all, _ := readMetric(t, reg, "notifier_likely_losses_total", "")
					if got, _ := readMetric(t, reg, "notifier_likely_losses_total", string(tc.loss)); got != 1 || all != 1 {
						t.Errorf("%s: got %v likely losses, %v of them as %s; want one", state, all, got, tc.loss)
					}
					if got, _ := readMetric(t, reg, "notifier_likely_losses_ended_total", ""); got != ended {
						t.Errorf("%s: got %v ended likely losses, want %v", state, got, ended)
					}
				}
				time.Sleep(2 * time.Minute)
				check(notifier.StatePending, 0)
				time.Sleep(8 * time.Minute)
				check(tc.end, 1)
				if got := w.provider.requestCount(); got > 25 {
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
		w := newWorld(t, withPolicy("alert", unlimitedAlert), func(c *delivery.Config, _ map[string]string) { c.Registerer = reg })
		w.provider.answer = scriptResults(result500, result500, result500, respondRetryAfter(time.Hour).Result)
		id := w.accept(newRequest("alert", "k")).ID
		time.Sleep(11 * time.Minute)
		if d := w.readStored(id); d.State != notifier.StateUnknown {
			t.Errorf("got %s, want unknown", d.State)
		}
		if got, _ := readMetric(t, reg, "notifier_likely_losses_total", string(notifier.ReasonTooLate)); got != 1 || w.countFailures() != 1 {
			t.Errorf("got %v likely losses and %d failures, want one of each", got, w.countFailures())
		}
	})
}

func TestUntilExpiry_MeetsALateRecovery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPolicy("alert", unlimitedAlert))
		recovery := time.Now().Add(8*time.Minute + 55*time.Second)
		w.provider.answer = func(context.Context, int, *channels.Call) channels.Result {
			if time.Now().Before(recovery) {
				return result500
			}
			return newResult(notifier.OutcomeSent, notifier.ReasonNone)
		}
		id := w.accept(newRequest("alert", "k")).ID
		time.Sleep(10 * time.Minute)
		if d := w.readStored(id); d.State != notifier.StateSent {
			t.Errorf("got %s (%s), want sent", d.State, d.Reason)
		}
	})
}

func TestRetryCounter_BoundsAStormAcrossADataLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSharedStore()
		w := newWorld(t, withPolicy("alert", unlimitedAlert+capOf(3, "5m")), s.installInto)
		w.failKeys(result500, map[string]int{"k": 3, "third": 1})
		id := w.accept(newRequest("alert", "k")).ID
		time.Sleep(time.Minute)
		d := w.readFirstDeliveryView(id)
		if d.Reason != notifier.ReasonRetryCounter || w.provider.requestCount() != 3 {
			t.Fatalf("got %+v after %d requests, want a wait for the retry counter after 3", d, w.provider.requestCount())
		}
		s.loseData()
		time.Sleep(10 * time.Second)
		usage, err := w.engine.CapUsage(t.Context(), notifier.CapQuery{Tenant: "default", Recipient: newRequest("alert", "k").Recipient})
		if err != nil || len(usage) != 1 || *usage[0].Count != 1 || *usage[0].RetryCount != 2 || usage[0].RetryLimit != 2 {
			t.Fatalf("got %+v, %v after the rebuild; want one message and two of two retries", usage, err)
		}
		w.wantSent("alert", "second")
		w.accept(newRequest("alert", "third"))
		time.Sleep(time.Minute)
		w.wantCapped("fourth")
		if got := w.provider.requestCount(); got != 5 {
			t.Errorf("got %d requests, want 5: the third message must find the retry counter full", got)
		}
		if got := w.countFailures(); got != 2 {
			t.Errorf("got %d failures, want the two messages that wait", got)
		}
		time.Sleep(3 * time.Minute)
		if d := w.readStored(id); d.State != notifier.StateSent {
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
	runScenario(t, "no room before the expiry", push+capOf(1, "2h"), func(s *scenario) {
		s.scriptResponses(respondLost, respondLost)
		s.wantEnd(s.send(noteRequest("k")), "unknown unknowns_used")
		s.wantCalls("k:shop k:shop", 0)
	})
	route := timing + "route: first\nchannels: [{channel: apns, give_up_after: 20m}, {channel: email, account: main}]\n"
	runScenario(t, "next hop", route+capOf(1, "10m"), func(s *scenario) {
		s.scriptResponses(respondLost, respondLost)
		s.wantEnd(s.send(noteRequest("k")), "unknown unknowns_used, sent")
	})
	runScenario(t, "cap that pauses", push+"caps: [{name: all, scope: tenant, limit: 2, window: 1m, then: pause}]\n", func(s *scenario) {
		s.scriptResponses(respondLost, respondLost)
		id := s.send(noteRequest("k"))
		time.Sleep(10 * time.Second)
		s.wantStates(id, "pending retry_counter")
		s.wantEnd(s.send(noteRequest("next")), "sent")
		s.wantEnd(id, "sent")
	})
	runScenario(t, "unsent retry", push+capOf(1, "2h"), func(s *scenario) {
		s.scriptResponses(respondLost, respondRetryAfter(time.Minute))
		id := s.send(noteRequest("k"))
		time.Sleep(10 * time.Second)
		s.wantEnd(s.send(noteRequest("next")), "suppressed capped")
		s.wantEnd(id, "sent")
	})
}

// A code's repeated retries wait for the live check instead of failing, which would leave it in a long backoff.
func TestUntilExpiry_LoneCodeFollowsARecovery(t *testing.T) {
	t.Parallel()
	for _, outage := range []time.Duration{90 * time.Second, 2 * time.Minute, 3 * time.Minute, 4 * time.Minute} {
		tc := quietCase{
			quietOutage: quietOutage{check: failsWithSends, phases: failFor(outage, result500), traffic: []messageStream{sendAt("code", 0, 1)}},
			want:        map[string]arrivalLimits{"code": {0, 15 * time.Second}},
		}
		t.Run(outage.String(), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, tc.check)
		})
	}
}
