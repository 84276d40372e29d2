package outages

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func deferral(change func(*channels.Result)) reaction {
	r := reaction{Behavior: deliverytest.Behavior{Result: deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonThrottled)}}
	change(&r.Result)
	return r
}

var unavailable = deferral(func(r *channels.Result) { r.ProviderStatus = "421 4.3.2 Not available for a@example.com" })

func TestStall_IsReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		reg, main := prometheus.NewRegistry(), always(unavailable)
		o := startOutage(t, traffic{}, main, nil, deliverytest.WithRegistry(reg), func(c *delivery.Config, _ map[string]string) {
			c.Log = slog.New(slog.NewTextHandler(&log, nil))
		})
		want := func(stalled float64, faults ...string) {
			t.Helper()
			synctest.Wait()
			if got, _ := deliverytest.ReadMetric(t, reg, "notifier_account_stalled",
				"main"); got != stalled || o.degraded() != (stalled == 1) || !slices.Equal(o.Engine.Faults(), faults) {
				t.Errorf("got the gauge %v, degraded %v and %q, want %v and %q", got, o.degraded(), o.Engine.Faults(), stalled, faults)
			}
		}
		o.Accept(deliverytest.PairMessage("claim_first", "a"))
		time.Sleep(24 * time.Second)
		want(0)
		time.Sleep(2 * time.Second)
		want(1, "account:email.main: last response: 421 4.3.2 Not available for …")
		main.mu.Lock()
		main.script = always(accepted).script
		main.mu.Unlock()
		o.Accept(deliverytest.PairMessage("claim_first", "b"))
		time.Sleep(time.Second)
		want(0)
		o.Stop()
		for _, line := range []string{`level=ERROR msg="account stalled`, `answer="421 4.3.2 Not available for …"`, "no longer stalled"} {
			if strings.Count(log.String(), line) != 1 {
				t.Errorf("got the log %s, want %q once", &log, line)
			}
		}
	})
}

// A stall also lapses between two infrequent retries, which is not a recovery.
func TestStall_EndIsLoggedOnlyAfterASend(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		main := always(deferral(func(r *channels.Result) { r.Reason = notifier.ReasonBadCredentials }))
		o := startOutage(t, traffic{}, main, nil, func(c *delivery.Config, _ map[string]string) {
			c.Log = slog.New(slog.NewTextHandler(&log, nil))
		})
		for _, key := range []string{"a", "b"} {
			request := deliverytest.PairMessage("claim_first", key)
			request.ExpiresAt = time.Now().Add(2 * time.Minute)
			o.Accept(request)
			time.Sleep(15 * time.Minute)
		}
		o.Stop()
		for line, want := range map[string]int{"account stalled": 1, "no longer stalled": 0, "delivery expired": 2} {
			if got := strings.Count(log.String(), line); got != want {
				t.Errorf("got %q %d times, want %d:\n%s", line, got, want, &log)
			}
		}
	})
}

// Every third message is refused, so the account never stalls. The report ends when the waiting deliveries are sent.
func TestPartialFailure_IsReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		refused := deferral(func(r *channels.Result) {
			r.Reason, r.AddressOnly, r.ProviderStatus = notifier.ReasonBadCredentials, true, "554 Sender not verified"
		})
		reg, main := prometheus.NewRegistry(), &replayingProvider{script: func(key string) reaction {
			if strings.HasPrefix(key, "claim_first") {
				return refused
			}
			return accepted
		}}
		o := startOutage(t, traffic{messages: 45, interval: 3 * time.Second}, main, nil,
			deliverytest.WithRegistry(reg), func(c *delivery.Config, policies map[string]string) {
				c.Log = slog.New(slog.NewTextHandler(&log, nil))
				policies["claim_first"] += "retry: {initial: 30s, max: 30s}\n"
			})
		want := func(partial float64) {
			t.Helper()
			time.Sleep(40 * time.Second)
			synctest.Wait()
			if got, _ := deliverytest.ReadMetric(t, reg, "notifier_account_partly_failing", "main"); got != partial {
				t.Errorf("got the gauge %v, want %v", got, partial)
			}
		}
		o.run(func() {}, "send_first", "claim_first", "send_first")
		want(1)
		main.mu.Lock()
		main.script = always(accepted).script
		main.mu.Unlock()
		want(0)
		o.Stop()
		for _, line := range []string{`level=ERROR msg="account is partly failing`, `answer="554 Sender not verified"`, "no longer partly failing"} {
			if strings.Count(log.String(), line) != 1 {
				t.Errorf("got the log %s, want %q once", &log, line)
			}
		}
	})
}

func TestStall_FailsOver(t *testing.T) {
	t.Parallel()
	slowRetries := func(_ *delivery.Config, policies map[string]string) {
		policies["claim_first"] = strings.Replace(policies["claim_first"], "email}", "email, send_timeout: 5m}", 1) + "retry: {initial: 10m, max: 10m}\n"
	}
	for name, tc := range map[string]struct {
		primary reaction
		// messages are sent at once, and one more after 27 seconds. moved of them must then reach the backup within 10 seconds.
		messages, moved int
		opts            []deliverytest.Option
	}{
		"one message with a long backoff": {unavailable, 1, 2, nil},
		"the breaker is disabled": {unavailable, 1, 2,
			[]deliverytest.Option{deliverytest.WithEmailAccount("main", func(a *delivery.Account) { a.Breaker = delivery.Breaker{} })}},
		"three recipients":        {deferral(func(r *channels.Result) { r.AddressOnly = true }), 3, 4, nil},
		"two recipients":          {deferral(func(r *channels.Result) { r.AddressOnly = true }), 1, 0, nil},
		"an unlisted refusal":     {deferral(func(r *channels.Result) { r.AddressOnly, r.Unlisted = true, true }), 1, 2, nil},
		"a hang while connecting": {reaction{Behavior: deliverytest.Unreachable, hangs: true}, 1, 1, nil},
		"one slow response":       {reaction{Behavior: deliverytest.Working, transmitted: true, hangs: true}, 1, 0, nil},
		"three slow responses":    {reaction{Behavior: deliverytest.Working, transmitted: true, hangs: true}, 3, 1, nil},
		"a connection limit":      {deferral(func(r *channels.Result) { r.Congested, r.Routine = true, true }), 1, 2, nil},
		"a connection limit that nodes share": {deferral(func(r *channels.Result) { r.Congested, r.Routine = true, true }), 1, 0,
			[]deliverytest.Option{func(c *delivery.Config, _ map[string]string) { c.SoleOwner = false }}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				o := startOutage(t, traffic{messages: tc.messages}, always(tc.primary), always(accepted), append(tc.opts, slowRetries)...)
				o.run(func() {}, "claim_first")
				time.Sleep(27 * time.Second)
				o.Accept(deliverytest.PairMessage("claim_first", "last"))
				time.Sleep(10 * time.Second)
				synctest.Wait()
				if got := len(o.backup.requests()); got != tc.moved {
					t.Errorf("the backup got %d requests, want %d", got, tc.moved)
				}
			})
		})
	}
}

// A table may mistake the refusal of a recipient for a problem of the account. Those recipients must not be every probe.
func TestProbe_PrefersDeliveriesThatWereNotRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		main := &replayingProvider{script: func(key string) reaction {
			if key == "allowed" {
				return accepted
			}
			return reaction{Behavior: deliverytest.Behavior{Result: deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonBadCredentials)}}
		}}
		o := startOutage(t, traffic{messages: 5}, main, nil)
		o.run(func() {}, "send_first")
		time.Sleep(time.Minute)
		id := o.Accept(deliverytest.PairMessage("claim_first", "allowed")).ID
		time.Sleep(deliverytest.OutageProbe + time.Second)
		o.WantTimeline(id, "sent: sent@main")
	})
}
