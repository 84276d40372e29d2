package delivery_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// startRunInDoubt returns one second after a reminder has met the outage.
func startRunInDoubt(t *testing.T, o quietOutage) *quietRun {
	r := startQuietRun(t, o)
	r.submit("reminder/lost")
	r.sleepUntil(time.Second)
	return r
}

func TestLiveCheck_OnlyNewestVersionIsSent(t *testing.T) {
	t.Parallel()
	for _, typ := range []string{"reminder", "no_retry"} {
		t.Run(typ, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := startRunInDoubt(t, quietOutage{check: failsWithSends, phases: failFor(time.Minute, result500)})
				submit := func(version int64) heldRun {
					time.Sleep(5 * time.Second)
					id := r.submit(fmt.Sprint(typ, "/", version), func(req *notifier.Request) {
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
				r.sleepUntil(2 * time.Minute)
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
		policies := quietPolicies(t)
		policies["hourly"] = policies["reminder"] + "caps: [{name: once, per: [recipient], limit: 1, window: 1h}]\n"
		r := startQuietRun(t, quietOutage{check: failsWithSends, phases: failFor(3*time.Second, result500), maxPerSecond: 2, policies: policies})
		toAnn := func(req *notifier.Request) { req.Recipient = "ann" }
		r.submit("reminder/lost")
		synctest.Wait()
		stopped := heldRun{r, r.submit("hourly", toAnn)}
		r.sleepUntil(4 * time.Second)
		stopped.wantState(notifier.StatePending, notifier.ReasonLiveCheck)
		next := heldRun{r, r.submit("hourly", toAnn)}
		r.sleepUntil(7 * time.Second)
		next.wantState(notifier.StateSent, notifier.ReasonNone)
	})
}

func TestLiveCheck_FailureAfterASendStartsNoFailover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		failsSlowly := func(channels.Result) channels.Result {
			time.Sleep(20 * time.Second)
			return result500
		}
		r := startRunInDoubt(t, quietOutage{check: failsSlowly, phases: failFor(time.Second, result500), hasBackup: true})
		r.sleepUntil(15 * time.Second)
		r.submit("reminder") // starts the check
		r.sleepUntil(30 * time.Second)
		r.submit("alert") // ignores the check, and closes the circuit breaker
		r.sleepUntil(37 * time.Second)
		if n := r.checks.Load(); n != 1 {
			t.Fatalf("got %d checks, want 1", n)
		}
		if d := r.submitAndRead("reminder"); len(d.Attempts) != 1 || d.Attempts[0].Account != "main" {
			t.Errorf("got %+v, want one send through main", d)
		}
	})
}

func TestLiveCheck_DoesNotDelayShutdown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startRunInDoubt(t, quietOutage{check: alwaysReturns(lostReply), phases: failFor(time.Second, result500)})
		r.submitAndRead("reminder")
		began := time.Now()
		r.node(0).stop()
		if took := time.Since(began); took >= time.Second {
			t.Errorf("the shutdown waited %s for a check that hangs", took)
		}
	})
}

// No message is attempted during the outage, so the alert rules depend on this count.
func TestLiveCheck_FailuresCountAsAttempts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startQuietRun(t, quietOutage{check: failsWithSends, phases: failFor(time.Hour, result500)})
		registry := prometheus.NewRegistry()
		r.node(0).stop()
		r.running[0] = newWorld(t, r.shared, r.withAccounts(true), withRegistry(registry))
		r.submitAndRead("reminder/lost")
		r.submitAndRead("reminder")
		if got, _ := readMetric(t, registry, "notifier_attempts_total", "unreachable"); got != 1 {
			t.Errorf("got %v unreachable attempts after %d checks, want 1", got, r.checks.Load())
		}
	})
}

func TestLiveCheck_NotAfterFailureOfOneAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		failure := result500
		failure.AddressOnly = true
		r := startRunInDoubt(t, quietOutage{check: alwaysReturns(result500), phases: failFor(time.Second, failure)})
		if d := r.submitAndRead("reminder"); d.State != notifier.StateSent || r.checks.Load() > 0 {
			t.Errorf("the delivery is %s after %d checks, want it sent without a check", d.State, r.checks.Load())
		}
	})
}
