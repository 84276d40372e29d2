package delivery_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// startRunInDoubt returns one second after a reminder has met the outage.
func startRunInDoubt(t *testing.T, o deliverytest.QuietOutage) *deliverytest.QuietRun {
	r := deliverytest.StartQuietRun(t, o)
	r.Submit("reminder/lost")
	r.SleepUntil(time.Second)
	return r
}

func TestLiveCheck_OnlyNewestVersionIsSent(t *testing.T) {
	t.Parallel()
	for _, typ := range []string{"reminder", "no_retry"} {
		t.Run(typ, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := startRunInDoubt(t,
					deliverytest.QuietOutage{Check: deliverytest.FailsWithSends, Phases: deliverytest.FailFor(time.Minute, deliverytest.Result500)})
				submit := func(version int64) heldRun {
					time.Sleep(5 * time.Second)
					id := r.Submit(fmt.Sprint(typ, "/", version), func(req *notifier.Request) {
						req.Recipient = "ann"
						req.Entity = "order-1"
						req.Version = version
						req.To[notifier.ChannelSMS] = []notifier.Address{{Value: "+12025550199"}}
					})
					return heldRun{r, id}
				}
				oldest := submit(1)
				newest := submit(3)
				late := submit(2)
				r.SleepUntil(2 * time.Minute)
				oldest.wantState(notifier.StateSuppressed, notifier.ReasonStale)
				late.wantState(notifier.StateSuppressed, notifier.ReasonStale)
				newest.wantState(notifier.StateSent, notifier.ReasonNone)
				oldest.wantRequests(typ+"/1", 0)
				late.wantRequests(typ+"/2", 0)
				newest.wantRequests(typ+"/3", 1)
			})
		})
	}
}

// A delivery that waits for the rate limit has already been counted by its frequency caps.
func TestLiveCheck_RefundsCapsAfterRateLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		policies := deliverytest.QuietPolicies(t)
		policies["hourly"] = policies["reminder"] + "caps: [{name: once, per: [recipient], limit: 1, window: 1h}]\n"
		r := deliverytest.StartQuietRun(t,
			deliverytest.QuietOutage{Check: deliverytest.FailsWithSends,
				Phases: deliverytest.FailFor(3*time.Second, deliverytest.Result500), MaxPerSecond: 2, Policies: policies})
		toAnn := func(req *notifier.Request) { req.Recipient = "ann" }
		r.Submit("reminder/lost")
		synctest.Wait()
		stopped := heldRun{r, r.Submit("hourly", toAnn)}
		r.SleepUntil(4 * time.Second)
		stopped.wantState(notifier.StatePending, notifier.ReasonLiveCheck)
		next := heldRun{r, r.Submit("hourly", toAnn)}
		r.SleepUntil(7 * time.Second)
		next.wantState(notifier.StateSent, notifier.ReasonNone)
	})
}

func TestLiveCheck_FailureAfterASendStartsNoFailover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		failsSlowly := func(channels.Result) channels.Result {
			time.Sleep(20 * time.Second)
			return deliverytest.Result500
		}
		r := startRunInDoubt(t,
			deliverytest.QuietOutage{Check: failsSlowly, Phases: deliverytest.FailFor(time.Second, deliverytest.Result500), HasBackup: true})
		r.SleepUntil(15 * time.Second)
		r.Submit("reminder") // starts the check
		r.SleepUntil(30 * time.Second)
		r.Submit("alert") // ignores the check, and closes the circuit breaker
		r.SleepUntil(37 * time.Second)
		if n := r.Checks.Load(); n != 1 {
			t.Fatalf("got %d checks, want 1", n)
		}
		if d := submitAndRead(r, "reminder"); len(d.Attempts) != 1 || d.Attempts[0].Account != "main" {
			t.Errorf("got %+v, want one send through main", d)
		}
	})
}

func TestLiveCheck_DoesNotDelayShutdown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startRunInDoubt(t,
			deliverytest.QuietOutage{Check: deliverytest.AlwaysReturns(deliverytest.LostReply),
				Phases: deliverytest.FailFor(time.Second, deliverytest.Result500)})
		submitAndRead(r, "reminder")
		began := time.Now()
		r.Node(0).Stop()
		if took := time.Since(began); took >= time.Second {
			t.Errorf("the shutdown waited %s for a check that hangs", took)
		}
	})
}

// No message is attempted during the outage, so the alert rules depend on this count.
func TestLiveCheck_FailuresCountAsAttempts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := deliverytest.StartQuietRun(t,
			deliverytest.QuietOutage{Check: deliverytest.FailsWithSends, Phases: deliverytest.FailFor(time.Hour, deliverytest.Result500)})
		registry := prometheus.NewRegistry()
		r.Node(0).Stop()
		r.Running[0] = deliverytest.NewWorld(t, r.Shared, r.WithAccounts(true), deliverytest.WithRegistry(registry))
		submitAndRead(r, "reminder/lost")
		submitAndRead(r, "reminder")
		if got, _ := deliverytest.ReadMetric(t, registry, "notifier_attempts_total", "unreachable"); got != 1 {
			t.Errorf("got %v unreachable attempts after %d checks, want 1", got, r.Checks.Load())
		}
	})
}

func TestLiveCheck_NotAfterFailureOfOneAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		failure := deliverytest.Result500
		failure.AddressOnly = true
		r := startRunInDoubt(t,
			deliverytest.QuietOutage{Check: deliverytest.AlwaysReturns(deliverytest.Result500), Phases: deliverytest.FailFor(time.Second, failure)})
		if d := submitAndRead(r, "reminder"); d.State != notifier.StateSent || r.Checks.Load() > 0 {
			t.Errorf("the delivery is %s after %d checks, want it sent without a check", d.State, r.Checks.Load())
		}
	})
}
