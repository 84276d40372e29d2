package outages

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// During an outage, few claim_first deliveries are lost, no send_first delivery fails, and the
// backlog is not leased over and over.
func TestBreaker_Outage(t *testing.T) {
	t.Parallel()
	const slots, after, each = 8, 3, 60
	const probe = 100 * time.Millisecond
	for _, tc := range []struct {
		name string
		res  channels.Result
		why  notifier.Reason
	}{
		{"500", deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError), notifier.ReasonBreaker},
		{"dial refused", deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable), notifier.ReasonBreaker},
		{"bad key", deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonBadCredentials), notifier.ReasonBadCredentials},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				reg := prometheus.NewRegistry()
				w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.ManyRetriesPolicy),
					deliverytest.WithRegistry(reg), deliverytest.WithLimits(func(a *delivery.Account) {
						a.MaxInFlight, a.Breaker = slots, delivery.Breaker{After: after, Probe: probe}
					}))
				over := w.StartOutage(tc.res)
				var nudges, alerts []notifier.ID
				for i := range each {
					nudges = append(nudges, w.Accept(deliverytest.NewRequest("nudge", "n"+deliverytest.NumberedKey(i))).ID)
					alerts = append(alerts, w.Accept(deliverytest.NewRequest("alert", "a"+deliverytest.NumberedKey(i))).ID)
				}
				deliverytest.WaitUntil(t, "the breaker is open", func() bool { return deliverytest.SumGauge(t, reg, "notifier_breaker_state") > 0 })
				if !slices.Contains(w.ListDegraded(), "account:apns.shop") {
					t.Error("the account is not reported as degraded")
				}
				began, before := time.Now(), w.Provider.RequestCount()
				deliverytest.WaitUntil(t, "five probes", func() bool { return w.Provider.RequestCount() >= before+slots+5 })
				probes := int(time.Since(began)/probe) + 1
				deliverytest.WaitUntil(t, "a delivery is shown as waiting for the breaker", func() bool {
					d := w.ReadFirstDeliveryView(nudges[each-1])
					return d.State == notifier.StatePending && d.Reason == tc.why && d.NextAttemptAt == nil
				})
				over.Store(true)
				unknown, fences := 0, 0
				for _, id := range nudges {
					d := w.WaitEnded(id)
					if d.State == notifier.StateUnknown {
						unknown++
					} else if d.State != notifier.StateSent {
						t.Errorf("%s ended %s %s, want sent or unknown", d.ID, d.State, d.Reason)
					}
					fences += int(d.Attempts[len(d.Attempts)-1].Fence)
				}
				for _, id := range alerts {
					d := w.WaitEnded(id)
					if d.State != notifier.StateSent {
						t.Errorf("%s ended %s %s, want sent", d.ID, d.State, d.Reason)
					}
					fences += int(d.Attempts[len(d.Attempts)-1].Fence)
				}
				// Allow two extra calls, which may have been counted after the clock was read.
				if most := slots + after + probes + 2; unknown > most {
					t.Errorf("%d claim-first deliveries are unknown, want at most %d", unknown, most)
				}
				if slices.Contains(w.ListDegraded(), "account:apns.shop") || deliverytest.SumGauge(t, reg, "notifier_breaker_state") != 0 {
					t.Error("the breaker is still open after the backlog was sent")
				}
				// Allow one lease per request. Each probe may also lease one candidate delivery per slot.
				if most := w.Provider.RequestCount() + (probes+6)*slots; fences > most {
					t.Errorf("%d leases, want at most %d: waiting deliveries must not be leased", fences, most)
				}
				t.Logf("%d requests, %d unknown, %d leases for %d deliveries", w.Provider.RequestCount(), unknown, fences, 2*each)
			})
		})
	}
}

// An open circuit breaker tests the provider with a send_first delivery, even if many claim_first ones are due first.
func TestBreaker_ProbesWithSendFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.ManyRetriesPolicy),
			deliverytest.WithRegistry(reg), deliverytest.WithLimits(func(a *delivery.Account) {
				a.MaxInFlight, a.Breaker = 8, delivery.Breaker{After: 1, Probe: 300 * time.Millisecond}
			}))
		over := w.StartOutage(deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut))
		first := w.Accept(deliverytest.NewRequest("nudge", "first"))
		deliverytest.WaitUntil(t, "the breaker is open", func() bool { return deliverytest.SumGauge(t, reg, "notifier_breaker_state") == 2 })
		var waiting []notifier.ID
		for i := range 5 {
			waiting = append(waiting, w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i))).ID)
		}
		alert := w.Accept(deliverytest.NewRequest("alert", "alert"))
		deliverytest.WaitUntil(t, "two probes", func() bool { return w.Provider.RequestCount() >= 3 })
		over.Store(true)
		if d := w.WaitEnded(alert.ID); d.State != notifier.StateSent || len(d.Attempts) < 2 {
			t.Errorf("the send-first delivery ended %s after %d attempts, want sent after the probes", d.State, len(d.Attempts))
		}
		if d := w.WaitEnded(first.ID); d.State != notifier.StateUnknown {
			t.Errorf("the first ended %s, want unknown: it opened the breaker", d.State)
		}
		for _, id := range waiting {
			if d := w.WaitEnded(id); d.State != notifier.StateSent {
				t.Errorf("%s ended %s %s, want sent: it must not be used as a probe", d.ID, d.State, d.Reason)
			}
		}
	})
}

// Probes use untried low-priority deliveries when possible, because a failed probe is delayed by
// backoff. Without a live check, an urgent delivery can be a probe once, in its type's turn.
func TestBreaker_ProbesWithTheLeastUrgent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.ManyRetriesPolicy+"priority: high\n"),
			deliverytest.WithPolicy("news", deliverytest.ManyRetriesPolicy+"priority: bulk\n"), deliverytest.WithLimits(func(a *delivery.Account) {
				a.MaxInFlight, a.Breaker = 8, delivery.Breaker{After: 1, Probe: 50 * time.Millisecond}
			}))
		over := w.StartOutage(deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut))
		w.Accept(deliverytest.NewRequest("news", "first"))
		deliverytest.WaitUntil(t, "the breaker is open", func() bool { return slices.Contains(w.ListDegraded(), "account:apns.shop") })
		for i := range 16 {
			w.Accept(deliverytest.NewRequest("news", deliverytest.NumberedKey(i))) // enough that one is always untried
		}
		alert := w.Accept(deliverytest.NewRequest("alert", "alert"))
		deliverytest.WaitUntil(t, "ten probes", func() bool { return w.Provider.RequestCount() >= 11 })
		over.Store(true)
		if d := w.WaitEnded(alert.ID); d.State != notifier.StateSent || len(d.Attempts) > 2 {
			t.Errorf("the urgent one ended %s after %d attempts, want sent by its second", d.State, len(d.Attempts))
		}
	})
}

// If the provider fails only for one type, that type's untried deliveries do not get every probe.
func TestBreaker_OneFailingTypeDoesNotBlockOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const probe = time.Second
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.ManyRetriesPolicy+"priority: high\n"),
			deliverytest.WithPolicy("news", deliverytest.ManyRetriesPolicy+"priority: bulk\n"), deliverytest.WithLimits(func(a *delivery.Account) {
				a.MaxInFlight, a.Breaker = 8, delivery.Breaker{After: 1, Probe: probe}
			}))
		w.Provider.Mu.Lock()
		w.Provider.Answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
			if c.Delivery.Type == "news" {
				return deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError)
			}
			return channels.Result{Outcome: notifier.OutcomeSent}
		}
		w.Provider.Mu.Unlock()
		for i := range 30 {
			w.Accept(deliverytest.NewRequest("news", deliverytest.NumberedKey(i)))
		}
		deliverytest.WaitUntil(t, "the breaker is open", func() bool { return slices.Contains(w.ListDegraded(), "account:apns.shop") })
		alert := w.Accept(deliverytest.NewRequest("alert", "alert"))
		time.Sleep(5 * probe)
		if d := w.ReadStored(alert.ID); d.State != notifier.StateSent {
			t.Errorf("the urgent one is %s after five probes, want sent", d.State)
		}
	})
}

// An open circuit breaker tests the provider with a send_first delivery, even if lower priorities have many claim_first
// deliveries. A failed test would leave one of those permanently unknown.
func TestBreaker_ProbesWithSendFirstOfAnyLane(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			slots          int
			alerts, digest string
		}{{1, "high", "bulk"}, {2, "high", "bulk"}, {8, "high", "bulk"}, {1, "bulk", "high"}, {2, "bulk", "high"}} {
			slots := c.slots
			w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.ManyRetriesPolicy+"priority: "+c.alerts+"\n"),
				deliverytest.WithPolicy("digest", strings.Replace(deliverytest.ManyRetriesPolicy, "send_first", "claim_first", 1)+"priority: "+c.digest+"\n"),
				deliverytest.WithLimits(func(a *delivery.Account) {
					a.MaxInFlight, a.Breaker = slots, delivery.Breaker{After: 1, Probe: 50 * time.Millisecond}
				}))
			over := w.StartOutage(deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut))
			w.Accept(deliverytest.NewRequest("alert", "first"))
			deliverytest.WaitUntil(t, "the breaker is open", func() bool { return slices.Contains(w.ListDegraded(), "account:apns.shop") })
			for i := range 4 {
				w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(i))) // enough that one is always due
			}
			var digests []notifier.ID
			for i := range 3 * slots {
				digests = append(digests, w.Accept(deliverytest.NewRequest("digest", "d"+deliverytest.NumberedKey(i))).ID)
			}
			deliverytest.WaitUntil(t, "ten probes", func() bool { return w.Provider.RequestCount() >= 11 })
			over.Store(true)
			for _, id := range digests {
				if d := w.WaitEnded(id); d.State != notifier.StateSent {
					t.Errorf("%d slots, digests are %s: %s ended %s %s, want sent: it must not be used as a probe", slots, c.digest, d.ID, d.State, d.Reason)
				}
			}
		}
	})
}

// Probes rotate through the backlog: no delivery is retried twice before all were retried
// once.
func TestBreaker_SpreadsProbes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.ManyRetriesPolicy), deliverytest.WithLimits(func(a *delivery.Account) {
			a.MaxInFlight, a.Breaker = 16, delivery.Breaker{After: 1, Probe: 80 * time.Millisecond}
		}))
		over := w.StartOutage(deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut))
		const waiting, probes = 6, 15
		ids := []notifier.ID{w.Accept(deliverytest.NewRequest("alert", "first")).ID}
		deliverytest.WaitUntil(t, "the breaker is open", func() bool { return slices.Contains(w.ListDegraded(), "account:apns.shop") })
		for i := range waiting - 1 {
			ids = append(ids, w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(i))).ID)
		}
		deliverytest.WaitUntil(t, "all probes were sent", func() bool { return w.Provider.RequestCount() >= 1+probes })
		var tries []int
		for _, id := range ids {
			tries = append(tries, len(w.ReadFirstDeliveryView(id).Attempts))
		}
		over.Store(true)
		if least, most := slices.Min(tries), slices.Max(tries); most > least+2 {
			t.Errorf("attempts per waiting delivery are %v, want an even spread", tries)
		}
	})
}

// When a provider throttles an account, none of the account's deliveries is sent until the
// delay ends.
func TestThrottle_OfTheWholeAccount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const quiet = 400 * time.Millisecond
		w := deliverytest.NewWorld(t, deliverytest.WithLimits(func(a *delivery.Account) { a.MaxInFlight = 4 }))
		var mu [2]atomic.Int64 // times of the throttling response and of the next call
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			now := time.Now().UnixNano()
			if mu[0].CompareAndSwap(0, now) {
				return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, RetryAfter: quiet, AccountWide: true}
			}
			mu[1].CompareAndSwap(0, now)
			return channels.Result{Outcome: notifier.OutcomeSent}
		}
		first := w.Accept(deliverytest.NewRequest("nudge", "first"))
		deliverytest.WaitUntil(t, "the first delivery is throttled",
			func() bool { return w.ReadFirstDeliveryView(first.ID).Reason == notifier.ReasonThrottled })
		if !slices.Contains(w.ListDegraded(), "account:apns.shop") {
			t.Errorf("degraded parts are %q, want the account included", w.ListDegraded())
		}
		var ids []notifier.ID
		for i := range 20 {
			ids = append(ids, w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i))).ID)
		}
		if d := w.ReadFirstDeliveryView(ids[19]); d.State == notifier.StatePending && (d.Reason != notifier.ReasonThrottled || d.NextAttemptAt == nil) {
			t.Errorf("a delivery that waits is shown as %s, next attempt %v; want throttled and a time", d.Reason, d.NextAttemptAt)
		}
		for _, id := range append(ids, first.ID) {
			if d := w.WaitEnded(id); d.State != notifier.StateSent || d.PossibleEffects != 1 {
				t.Errorf("%s ended %s with %d possible effects, want sent with one", d.ID, d.State, d.PossibleEffects)
			}
		}
		if got := time.Duration(mu[1].Load() - mu[0].Load()); got < quiet {
			t.Errorf("the next call came after %v, want %v or more", got, quiet)
		}
		if got := w.Provider.RequestCount(); got != 22 {
			t.Errorf("got %d requests, want 22: one per delivery and one retry", got)
		}
	})
}

// Retries over the budget are postponed without counting towards max_attempts.
func TestRetryBudget_HoldsBackAndUsesNoAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 14 // a burst of ten, one for ten first attempts, and three that wait a second each
		reg := prometheus.NewRegistry()
		two := "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 1h\nlease: 10s\n" +
			"data: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms, max_attempts: 2, max_unknown: 2}\n"
		w := deliverytest.NewWorld(t, deliverytest.WithRegistry(reg), deliverytest.WithPolicy("alert", two),
			deliverytest.WithLimits(func(a *delivery.Account) { a.RetryBudget = 0.1 }))
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost))
		began := time.Now()
		var ids []notifier.ID
		for i := range n {
			ids = append(ids, w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(i))).ID)
		}
		deliverytest.WaitUntil(t, "a retry waits for the budget", func() bool {
			return slices.ContainsFunc(ids, func(id notifier.ID) bool { return w.ReadFirstDeliveryView(id).Reason == notifier.ReasonRetryBudget })
		})
		for _, id := range ids {
			if d := w.WaitEnded(id); d.State != notifier.StateSent || len(d.Attempts) != 2 {
				t.Errorf("%s ended %s after %d attempts, want sent after two", d.ID, d.State, len(d.Attempts))
			}
		}
		if got := w.Provider.RequestCount(); got != 2*n {
			t.Errorf("got %d requests, want %d", got, 2*n)
		}
		if took := time.Since(began); took < 2*time.Second {
			t.Errorf("all retries were made within %v, want the last of them after more than two seconds", took)
		}
		if got := deliverytest.SumCounterByLabel(t, reg, "notifier_retry_budget_exhausted_total", "shop"); got < 3 {
			t.Errorf("got %v retries held back, want three or more", got)
		}
	})
}
