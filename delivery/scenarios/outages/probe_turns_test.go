package outages

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// alwaysFails is more failures than any message has attempts.
const alwaysFails = 1000

// withCampaign adds a bulk type, whose deliveries are preferred as probes.
func withCampaign(t *testing.T, o deliverytest.QuietOutage) deliverytest.QuietOutage {
	o.Policies = deliverytest.QuietPolicies(t)
	o.Policies["campaign"] = o.Policies["alert"] + "priority: bulk\n"
	return o
}

// repairMessages ends the failures that SubmitFailing has set up.
func repairMessages(r *deliverytest.QuietRun) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	for _, m := range r.Messages {
		m.Failures = 0
		m.Requests = 0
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
	for name, o := range map[string]deliverytest.QuietOutage{
		"one node":    {},
		"three nodes": {Nodes: 3, Spread: true, Check: deliverytest.FailsWithSends},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := deliverytest.StartQuietRun(t, withCampaign(t, o))
				engine := r.Node(0).Engine
				for range campaignSize {
					r.SubmitFailing("campaign", alwaysFails)
				}
				watcher := watchStatus(t, engine)
				for !watcher.reports("campaign is failing on sms") {
					if time.Since(r.Start) > 10*time.Minute {
						t.Fatal("the status has not named the failing type")
					}
					time.Sleep(30 * time.Second)
					r.Submit("code")
				}

				pause, err := engine.Pause(notifier.Pause{Type: "campaign", Cause: notifier.PauseOperator, By: "operator"})
				if err != nil {
					t.Fatal(err)
				}
				for range 10 {
					time.Sleep(30 * time.Second)
					r.Submit("code")
				}
				repairMessages(r)
				if _, err := engine.Resume(pause.ID, "operator", ""); err != nil {
					t.Fatal(err)
				}
				r.Node(0).AwaitEmptyQueue()

				for name, got := range r.CountArrivals() {
					if got.Lost > 0 || got.MostRequests > 1 {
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
		r := deliverytest.StartQuietRun(t, deliverytest.QuietOutage{})
		ofTenant := func(name string) func(*notifier.Request) {
			return func(req *notifier.Request) { req.Tenant = name }
		}
		for i := range 120 {
			for range 2 {
				r.SubmitFailing("code/failing", alwaysFails, ofTenant("failing"))
			}
			if i%10 == 9 {
				r.Submit("code/healthy", ofTenant(fmt.Sprint("healthy", i)))
			}
			time.Sleep(3 * time.Second)
		}
		r.Node(0).AwaitEmptyQueue()
		if got := r.CountArrivals()["code/healthy"]; got.Lost > 0 || got.Delay > time.Minute {
			t.Errorf("got %+v, want every code within a minute", got)
		}
	})
}

// In a real outage, a turn must cost nothing that the campaign's probes would have saved.
func TestProbeTurns_RealOutage(t *testing.T) {
	t.Parallel()
	const outage = 10 * time.Minute
	for name, tc := range map[string]struct {
		o       deliverytest.QuietOutage
		waiting deliverytest.MessageStream
	}{
		"single-attempt messages": {deliverytest.QuietOutage{}, deliverytest.SendAt("reminder", time.Minute, 5)},
		// The queue is too long to search, so its candidates would otherwise ignore the check.
		"long queue and a failing check": {deliverytest.QuietOutage{Check: deliverytest.FailsWithSends}, deliverytest.SendAt("reset", time.Minute, 80)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				o := withCampaign(t, tc.o)
				o.Phases = deliverytest.FailFor(outage, deliverytest.Result500)
				o.Traffic = []deliverytest.MessageStream{deliverytest.SendAt("campaign", 0, 300), tc.waiting}
				r := deliverytest.StartQuietRun(t, o)
				r.Play()
				if got := r.CountArrivals()[tc.waiting.Name]; got.Lost > 0 || got.MostRequests > 1 {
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
		r := deliverytest.StartQuietRun(t, withCampaign(t, deliverytest.QuietOutage{
			Phases:      deliverytest.FailFor(time.Minute, deliverytest.Result500),
			MaxInFlight: 8,
			Traffic:     []deliverytest.MessageStream{deliverytest.SendAt("campaign", 0, 40), deliverytest.SendAt("cooldown_code", 15*time.Second, 1)},
		}))
		r.Play()
		if got := r.CountArrivals()["cooldown_code"]; got.Lost > 0 {
			t.Errorf("got %+v, want the code to arrive after the outage", got)
		}
	})
}

// Until a turn is offered, a search that finds a good probe leases no urgent delivery.
func TestProbeTurns_SearchStopsEarlyWithoutATurn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := deliverytest.StartQuietRun(t, withCampaign(t, deliverytest.QuietOutage{Phases: deliverytest.FailFor(28*time.Second, deliverytest.Result500)}))
		for range 150 {
			r.Submit("campaign")
		}
		r.SleepUntil(5 * time.Second)
		reset := r.Submit("reset")
		r.SleepUntil(25 * time.Second)
		if d := r.Node(0).ReadStored(reset); d.State != notifier.StatePending || d.Reason != notifier.ReasonDue {
			t.Errorf("got %s (%s), want a delivery that has not been leased", d.State, d.Reason)
		}
	})
}
