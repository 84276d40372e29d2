package delivery_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/status"
)

// alwaysFails is more failures than any message has attempts.
const alwaysFails = 1000

// withCampaign adds a bulk type, whose deliveries are preferred as probes.
func withCampaign(t *testing.T, o quietOutage) quietOutage {
	o.policies = quietPolicies(t)
	o.policies["campaign"] = o.policies["alert"] + "priority: bulk\n"
	return o
}

// repairMessages ends the failures that submitFailing has set up.
func (r *quietRun) repairMessages() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.messages {
		m.failures = 0
		m.requests = 0
	}
}

// reports returns whether the next check of the status finds a problem whose line has the given prefix.
func (w statusWatcher) reports(prefix string) bool {
	w.t.Helper()
	if err := w.monitor.Check(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
	return slices.ContainsFunc(status.Lines(status.Alarms(w.monitor.Problems())), func(line string) bool { return strings.HasPrefix(line, prefix) })
}

// The provider fails for one campaign. The operator follows the runbook: pause the type, repair it and resume.
// No message needs a redrive.
func TestProbeTurns_FailingCampaign(t *testing.T) {
	t.Parallel()
	const campaignSize = 150
	for name, o := range map[string]quietOutage{
		"one node":    {},
		"three nodes": {nodes: 3, spread: true, check: failsWithSends},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := startQuietRun(t, withCampaign(t, o))
				engine := r.node(0).engine
				for range campaignSize {
					r.submitFailing("campaign", alwaysFails)
				}
				watcher := watchStatus(t, engine)
				for !watcher.reports("campaign is failing on sms") {
					if time.Since(r.start) > 10*time.Minute {
						t.Fatal("the status has not named the failing type")
					}
					time.Sleep(30 * time.Second)
					r.submit("code")
				}

				pause, err := engine.Pause(notifier.Pause{Type: "campaign", Cause: notifier.PauseOperator, By: "operator"})
				if err != nil {
					t.Fatal(err)
				}
				for range 10 {
					time.Sleep(30 * time.Second)
					r.submit("code")
				}
				r.repairMessages()
				if _, err := engine.Resume(pause.ID, "operator", ""); err != nil {
					t.Fatal(err)
				}
				r.node(0).awaitEmptyQueue()

				for name, got := range r.countArrivals() {
					if got.lost > 0 || got.mostRequests > 1 {
						t.Errorf("%s: got %+v, want each message once", name, got)
					}
				}
				time.Sleep(time.Minute)
				if watcher.reports("campaign is failing on sms") {
					t.Error("the status still names the type")
				}
			})
		})
	}
}

// The provider fails for one tenant, whose new codes are always waiting.
func TestProbeTurns_FailingTenant(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startQuietRun(t, quietOutage{})
		ofTenant := func(name string) func(*notifier.Request) {
			return func(req *notifier.Request) { req.Tenant = name }
		}
		for i := range 120 {
			for range 2 {
				r.submitFailing("code/failing", alwaysFails, ofTenant("failing"))
			}
			if i%10 == 9 {
				r.submit("code/healthy", ofTenant(fmt.Sprint("healthy", i)))
			}
			time.Sleep(3 * time.Second)
		}
		r.node(0).awaitEmptyQueue()
		if got := r.countArrivals()["code/healthy"]; got.lost > 0 || got.delay > time.Minute {
			t.Errorf("got %+v, want every code within a minute", got)
		}
	})
}

// In a real outage, a turn must cost nothing that the campaign's probes would have saved.
func TestProbeTurns_RealOutage(t *testing.T) {
	t.Parallel()
	const outage = 10 * time.Minute
	for name, tc := range map[string]struct {
		o       quietOutage
		waiting messageStream
	}{
		"single-attempt messages": {quietOutage{}, sendAt("reminder", time.Minute, 5)},
		// The queue is too long to search, so its candidates would otherwise ignore the check.
		"long queue and a failing check": {quietOutage{check: failsWithSends}, sendAt("reset", time.Minute, 80)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				o := withCampaign(t, tc.o)
				o.phases = failFor(outage, result500)
				o.traffic = []messageStream{sendAt("campaign", 0, 300), tc.waiting}
				r := startQuietRun(t, o)
				r.play()
				if got := r.countArrivals()[tc.waiting.name]; got.lost > 0 || got.mostRequests > 1 {
					t.Errorf("got %+v, want none lost and none tried during the outage", got)
				}
			})
		})
	}
}

// A failed probe would fill the code's cooldown cap, which would then drop the retry.
func TestProbeTurns_SparesACodeWithACooldown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startQuietRun(t, withCampaign(t, quietOutage{
			phases:      failFor(time.Minute, result500),
			maxInFlight: 8,
			traffic:     []messageStream{sendAt("campaign", 0, 40), sendAt("cooldown_code", 15*time.Second, 1)},
		}))
		r.play()
		if got := r.countArrivals()["cooldown_code"]; got.lost > 0 {
			t.Errorf("got %+v, want the code to arrive after the outage", got)
		}
	})
}

// Until a turn is offered, a search that finds a good probe leases no urgent delivery.
func TestProbeTurns_SearchStopsEarlyWithoutATurn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startQuietRun(t, withCampaign(t, quietOutage{phases: failFor(28*time.Second, result500)}))
		for range 150 {
			r.submit("campaign")
		}
		r.sleepUntil(5 * time.Second)
		reset := r.submit("reset")
		r.sleepUntil(25 * time.Second)
		if d := r.node(0).readStored(reset); d.State != notifier.StatePending || d.Reason != notifier.ReasonDue {
			t.Errorf("got %s (%s), want a delivery that has not been leased", d.State, d.Reason)
		}
	})
}
