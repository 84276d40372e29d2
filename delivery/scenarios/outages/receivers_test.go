package outages

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// soon is the time allowed for a message to a healthy receiver. It is half the account's probe
// interval, so an open account breaker fails the test.
const soon = 5 * time.Second

// waitEndedAfterProbe is like WaitEnded but allows enough time for a breaker probe.
func waitEndedAfterProbe(w *deliverytest.ReceiverWorld, id notifier.ID) notifier.DeliveryState {
	w.T.Helper()
	for range 10 {
		ctx, cancel := context.WithTimeout(w.T.Context(), time.Minute)
		err := w.Engine.Wait(ctx, "default", id)
		cancel()
		if err == nil {
			break
		}
	}
	return w.WaitEnded(id)
}

// One receiver is down for five minutes. Messages to the others arrive immediately, and its
// own arrive once it recovers.
func TestReceivers_OneIsDead(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		slots int
		takes time.Duration
		res   channels.Result
	}{
		"503":                         {16, 0, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError)},
		"no answer":                   {16, 20 * time.Second, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut)},
		"dial refused, one at a time": {1, 0, deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const after, rounds = 5, 20
				reg := prometheus.NewRegistry()
				w := deliverytest.NewReceiverWorld(t, tc.slots, after, deliverytest.WithRegistry(reg))
				w.SetResponse("dead", &tc.res)
				w.SetLatency("dead", tc.takes)
				var waiting []notifier.ID
				for i := range rounds {
					waiting = append(waiting, w.SendTo("digest", "dead"), w.SendTo("order", "dead"))
					for _, typ := range []string{"digest", "order"} {
						began := time.Now()
						if d := w.WaitEnded(w.SendTo(typ, fmt.Sprint("alive-", i%7))); d.State != notifier.StateSent || time.Since(began) > soon {
							t.Fatalf("round %d: a message to a healthy receiver is %s after %v, want sent immediately", i, d.State, time.Since(began))
						}
					}
					time.Sleep(15 * time.Second)
				}
				if deliverytest.SumGauge(t, reg, "notifier_breaker_state") != 0 || len(w.ListDegraded()) > 0 {
					t.Errorf("the account is reported as blocked: %v", w.ListDegraded())
				}
				requests := w.Provider.RequestCount()
				w.SetResponse("dead", nil)
				w.SetLatency("dead", 0)
				unknown, fences := 0, 0
				for _, id := range waiting {
					d := waitEndedAfterProbe(w, id)
					switch {
					case d.State == notifier.StateUnknown:
						unknown++
					case d.State != notifier.StateSent:
						t.Errorf("%s ended %s %s, want sent", d.ID, d.State, d.Reason)
					}
					fences += int(d.Attempts[len(d.Attempts)-1].Fence)
				}
				if unknown > after {
					t.Errorf("%d claim-first deliveries are unknown, want at most %d: send-first ones probe", unknown, after)
				}
				// Allow for the calls that open the circuit breaker, and for probes after 10, 30, 70, 150 and 310
				// seconds. Each send-first message has a new URL, so it may also be an early probe.
				if calls := requests - 2*rounds; calls > after+5+rounds {
					t.Errorf("the dead receiver was called %d times", calls)
				}
				if most := 8 * len(waiting); fences > most {
					t.Errorf("%d leases of %d deliveries, want at most %d", fences, len(waiting), most)
				}
				t.Logf("%d unknown, %d leases of %d deliveries", unknown, fences, len(waiting))
			})
		})
	}
}

// No kind of failure at one receiver delays other receivers or blocks the account.
func TestReceivers_FailuresAreIsolated(t *testing.T) {
	t.Parallel()
	throttled := deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonThrottled)
	throttled.RetryAfter = time.Hour
	for name, tc := range map[string]struct {
		takes time.Duration
		res   channels.Result
	}{
		"503":                        {0, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError)},
		"timeout":                    {20 * time.Second, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut)},
		"hangs up":                   {0, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost)},
		"hangs up late":              {15 * time.Second, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost)},
		"no such name, or no route":  {0, deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable)},
		"wants a client certificate": {0, deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonBadCredentials)},
		"429 for an hour":            {0, throttled},
		"moved":                      {0, deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonRefused)},
		"gone":                       {0, deliverytest.NewResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress)},
		"slow":                       {10 * time.Second, deliverytest.NewResult(notifier.OutcomeSent, notifier.ReasonNone)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewReceiverWorld(t, 8, 5)
				w.SetResponse("bad", &tc.res)
				w.SetLatency("bad", tc.takes)
				for range 3 {
					for range 8 {
						w.SendTo("order", "bad")
						w.SendTo("digest", "bad")
					}
					for _, typ := range []string{"order", "digest"} {
						began := time.Now()
						if d := w.WaitEnded(w.SendTo(typ, "good")); d.State != notifier.StateSent || time.Since(began) > soon {
							t.Errorf("%s: a message to a healthy receiver is %s after %v, want sent immediately", typ, d.State, time.Since(began))
						}
					}
					if slices.Contains(w.ListDegraded(), "account:webpush.site") {
						t.Error("the account is reported as blocked")
					}
					time.Sleep(5 * time.Second)
				}
			})
		})
	}
}

// A receiver that keeps returning transient errors does not use up another's retry budget.
func TestReceivers_SeparateRetryBudgets(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewReceiverWorld(t, 16, 5, func(c *delivery.Config, _ map[string]string) {
			site := c.Accounts[notifier.ChannelWebPush]["site"]
			site.RetryBudget = channels.DefaultRetryBudget
			c.Accounts[notifier.ChannelWebPush]["site"] = site
		})
		w.SetResponse("moved", &deliverytest.TransientRejection)
		for range 60 {
			w.SendTo("order", "moved")
		}
		deliverytest.WaitUntil(t, "the receiver has been tried again", func() bool { return w.FinishedCalls("moved") > 70 })
		failed := deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError)
		w.SetResponse("good", &failed)
		began := time.Now()
		id := w.SendTo("order", "good")
		deliverytest.WaitUntil(t, "the other receiver has failed", func() bool { return w.FinishedCalls("good") == 1 })
		w.SetResponse("good", nil)
		if d := waitEndedAfterProbe(w, id); d.State != notifier.StateSent || time.Since(began) > soon {
			t.Errorf("a message to another receiver is %s after %v, want a prompt retry", d.State, time.Since(began))
		}
	})
}

// A local outage is reported, and every receiver's backlog is sent soon after it, although their probes have backed off.
func TestReceivers_NoneCanBeReached(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		res channels.Result
		// newTraffic causes the first success, because probes that can lose a message keep their backoff.
		newTraffic bool
		sent       int
	}{
		"no route":            {deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable), false, 48},
		"a gateway sends 503": {deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError), true, 8},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const receivers, after = 4, 5
				reg := prometheus.NewRegistry()
				w := deliverytest.NewReceiverWorld(t, 16, after, deliverytest.WithRegistry(reg))
				var ids []notifier.ID
				for i := range receivers {
					w.SetResponse(fmt.Sprint("shop-", i), &tc.res)
					for range 12 {
						ids = append(ids, w.SendTo("digest", fmt.Sprint("shop-", i)))
					}
				}
				time.Sleep(330 * time.Second)
				if deliverytest.SumGauge(t, reg, "notifier_breaker_state") != 2 || deliverytest.SumGauge(t, reg, "notifier_account_stalled") != 1 {
					t.Error("the outage is not reported")
				}
				if calls := w.Provider.RequestCount(); calls > receivers*(after+12) {
					t.Errorf("got %d calls, want only probes once the breakers are open", calls)
				}
				for i := range receivers {
					w.SetResponse(fmt.Sprint("shop-", i), nil)
				}
				began := time.Now()
				if tc.newTraffic {
					w.SendTo("digest", "new")
				}
				sent := 0
				for _, id := range ids {
					if waitEndedAfterProbe(w, id).State == notifier.StateSent {
						sent++
					}
				}
				if took := time.Since(began); took > 45*time.Second || sent < tc.sent {
					t.Errorf("%d were sent after %v, want %d within 45 seconds", sent, took, tc.sent)
				}
				if deliverytest.SumGauge(t, reg, "notifier_breaker_state") != 0 {
					t.Error("the account is still reported as blocked")
				}
			})
		})
	}
}

// If the breakers of all active receivers are open, the account is reported as blocked, even
// though its own breaker is closed.
func TestReceivers_AllBreakersOpen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := deliverytest.NewReceiverWorld(t, 8, 3, deliverytest.WithRegistry(reg))
		away := deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable)
		w.SetResponse("only", &away)
		var ids []notifier.ID
		for range 5 {
			ids = append(ids, w.SendTo("order", "only"))
		}
		deliverytest.WaitUntil(t, "the metric has the account's breaker open",
			func() bool { return deliverytest.SumGauge(t, reg, "notifier_breaker_state") == 2 })
		if got := w.ListDegraded(); !slices.Contains(got, "account:webpush.site") {
			t.Errorf("degraded parts are %v, want the account included", got)
		}
		w.SetResponse("only", nil)
		for _, id := range ids {
			waitEndedAfterProbe(w, id)
		}
		if got := w.ListDegraded(); len(got) > 0 {
			t.Errorf("degraded parts are %v after the receiver recovered, want none", got)
		}
	})
}

// Under claim_first, a receiver's outage loses at most the calls in flight or the breaker
// threshold, whichever is larger, plus one delivery per probe.
func TestReceivers_OutageLossIsLimited(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		busy  int // calls in flight when the outage begins
		takes time.Duration
		res   channels.Result
		most  int
	}{
		"idle, 503":     {0, 0, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError), 5},
		"idle, timeout": {0, 20 * time.Second, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut), 5},
		"busy, 503":     {30, 0, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError), 30},
		"busy, timeout": {30, 20 * time.Second, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut), 30},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewReceiverWorld(t, 40, 5)
				var ids []notifier.ID
				write := func(n int) {
					for range n {
						ids = append(ids, w.SendTo("digest", "dead"))
					}
				}
				if tc.busy > 0 {
					w.SetLatency("dead", 5*time.Second)
					write(1)
					deliverytest.WaitUntil(t, "one call is in flight", func() bool { return w.CallsInFlight("dead") == 1 })
					w.SetLatency("dead", 0)
					w.WaitEnded(w.SendTo("digest", "dead")) // the receiver is known to be quick
					w.SetLatency("dead", 5*time.Second)
					write(tc.busy - 1)
					deliverytest.WaitUntil(t, "all calls are in flight", func() bool { return w.CallsInFlight("dead") == tc.busy })
				}
				w.SetResponse("dead", &tc.res)
				w.SetLatency("dead", tc.takes)
				write(60)
				const probes = 3 // after 10, 30 and 70 seconds, or later if each times out
				time.Sleep(90 * time.Second)
				w.SetResponse("dead", nil)
				unknown := 0
				for _, id := range ids {
					if d := waitEndedAfterProbe(w, id); d.State == notifier.StateUnknown {
						unknown++
					} else if d.State != notifier.StateSent {
						t.Errorf("%s ended %s %s, want sent or unknown", d.ID, d.State, d.Reason)
					}
				}
				if unknown < tc.most || unknown > tc.most+probes {
					t.Errorf("%d are unknown, want %d and up to %d probes", unknown, tc.most, probes)
				}
				t.Logf("%d of %d are unknown", unknown, len(ids))
			})
		})
	}
}

// A slow receiver is limited to a quarter of the slots and does not delay the others.
func TestReceivers_OneIsSlow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const slots, n = 20, 60
		w := deliverytest.NewReceiverWorld(t, slots, 5)
		w.SetLatency("slow", 3*time.Second)
		w.SetLatency("quick", 100*time.Millisecond)
		began := time.Now()
		var slow, quick []notifier.ID
		for range n {
			slow = append(slow, w.SendTo("order", "slow"))
		}
		for range n {
			quick = append(quick, w.SendTo("digest", "quick"))
		}
		for _, id := range quick {
			w.WaitEnded(id)
		}
		if had := w.FinishedCalls("slow"); had > n/2 {
			t.Errorf("the slow receiver had %d of %d messages before the quick one had all", had, n)
		}
		for _, id := range slow {
			if d := w.WaitEnded(id); d.State != notifier.StateSent || len(d.Attempts) != 1 {
				t.Errorf("%s ended %s after %d attempts, want sent by the first", d.ID, d.State, len(d.Attempts))
			}
		}
		if most := w.Most["slow"]; most != slots/4 {
			t.Errorf("the slow receiver had %d calls at once, want %d", most, slots/4)
		}
		if most := w.Most["quick"]; most <= slots/4 {
			t.Errorf("the quick receiver had %d calls at once, want more than a quarter of %d", most, slots)
		}
		if took, ideal := time.Since(began), n*3*time.Second/(slots/4); took > 2*ideal {
			t.Errorf("the slow receiver had its messages after %v, want about %v: its slots are used", took, ideal)
		}
	})
}
