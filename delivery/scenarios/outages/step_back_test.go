package outages

import (
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

var nodeFaults = map[string]*channels.Result{
	"no egress":        &deliverytest.Unreachable.Result,
	"stale credential": {Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials},
	"no connection":    {Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, Congested: true, Routine: true},
}

var withoutRateLimit = deliverytest.WithEmailAccount("main", func(a *delivery.Account) { a.MaxPerSecond = 0 })

// failUntilNoticed submits enough codes to open a node's circuit breaker.
func (n *fleetNode) failUntilNoticed() {
	for i := range 5 {
		n.Accept(deliverytest.PairMessage("code", "first/"+deliverytest.NumberedKey(i)))
	}
	time.Sleep(time.Second)
}

func TestStepBack_LeavesCodesToOthersUntilItRecovers(t *testing.T) {
	t.Parallel()
	for name, fault := range nodeFaults {
		t.Run(name, func(t *testing.T) {
			runFleet(t, func(f *fleet) {
				healthy := f.addNode(nil, withoutRateLimit)
				bad := f.addNode(fault, withoutRateLimit)
				bad.failUntilNoticed()
				f.sendCode(healthy)
				before := bad.calls.Load()
				for range 75 {
					f.sendCode(bad)
				}
				if got := bad.calls.Load() - before; got != 2 {
					f.t.Errorf("the node tested itself %d times in 150 s, want once a minute", got)
				}

				bad.fault.Store(nil)
				for range 35 {
					f.sendCode(bad)
				}
				samples := f.samples.Load()
				if f.sendCode(bad).node != bad || f.samples.Load() != samples {
					f.t.Error("the node still steps back after its recovery")
				}
			})
		})
	}
}

func TestStepBack_WithoutRedis(t *testing.T) {
	t.Parallel()
	runFleet(t, func(f *fleet) {
		redis := deliverytest.NewSharedStore()
		healthy := f.addNode(nil, withoutRateLimit)
		bad := f.addNode(nil, withoutRateLimit, redis.InstallInto)
		redis.WithLock(func() { redis.Away = true })
		time.Sleep(10 * time.Second)
		f.sendCode(healthy)
		for range 40 {
			f.sendCode(bad)
		}
		bad.queueCampaign(5)
		time.Sleep(1500 * time.Millisecond)
		if got := len(f.findArrivals("email.main", "offer/")); got != 5 {
			f.t.Errorf("%d of 5 bulk emails arrived without a backoff", got)
		}
		redis.WithLock(func() { redis.Away = false })
		time.Sleep(10 * time.Second)
		if f.sendCode(bad).node != bad {
			f.t.Error("the node still steps back after Redis has returned")
		}
	})
}

func TestStepBack_HealthyNodesMakeNoQuery(t *testing.T) {
	t.Parallel()
	runFleet(t, func(f *fleet) {
		n := f.addNode(&deliverytest.Unreachable.Result)
		f.addNode(nil)
		n.Accept(deliverytest.PairMessage("code", "unlucky"))
		time.Sleep(time.Second)
		n.fault.Store(nil)
		n.queueCampaign(40)
		time.Sleep(time.Minute)
		if sent := len(f.findArrivals("email.main", "")); sent != 41 || f.samples.Load() != 0 {
			f.t.Errorf("got %d emails and %d samples, want 41 and none", sent, f.samples.Load())
		}
	})
}

// The bad node starts just after the campaign's deadlines have passed, so it is the first to check them.
func TestStepBack_CampaignStaysOnEmail(t *testing.T) {
	t.Parallel()
	const size = 60
	runFleet(t, func(f *fleet) {
		healthy := f.addNode(nil)
		time.Sleep(200 * time.Millisecond)
		healthy.queueCampaign(size)
		time.Sleep(fleetGiveUpAfter + 200*time.Millisecond)
		f.addNode(nil, withoutMainAccount)
		time.Sleep(time.Minute)
		if got := len(f.findArrivals("email.main", "")); got != size {
			f.t.Errorf("%d of %d messages went by email", got, size)
		}
		if got := f.advances.Load(); got > 5*size {
			f.t.Errorf("%d routes were loaded %d times", size, got)
		}
	})
}

// Only the emails that failed before their node stepped back fall back. Another node's sends do not excuse a failure,
// because the provider may refuse that message on every node.
func TestStepBack_EarlierFailures(t *testing.T) {
	deliverytest.RequireThoroughOrRace(t)
	t.Parallel()
	const size = 60
	greylisted := &channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AddressOnly: true, Routine: true}
	for _, fault := range []*channels.Result{nodeFaults["no egress"], nodeFaults["stale credential"], greylisted} {
		runFleet(t, func(f *fleet) {
			bad := f.addNode(fault)
			bad.queueCampaign(size)
			time.Sleep(3 * time.Second)
			f.addNode(nil)
			time.Sleep(time.Minute)
			emails := len(f.findArrivals("email.main", ""))
			sms := len(f.findArrivals("sms.main", ""))
			failures := int(bad.calls.Load())
			if emails+sms != size || emails == 0 || sms == 0 || sms > failures {
				f.t.Errorf("%s: got %d emails and %d SMS after %d failed calls, want %d messages and a fallback only after a failure",
					fault.Reason, emails, sms, failures, size)
			}
		})
	}
}

// A node that never steps back starts the timers that the others stop. That must cost one round per give_up_after.
func TestStepBack_BesideANodeWithoutSamples(t *testing.T) {
	t.Parallel()
	const size = 100
	runFleet(t, func(f *fleet) {
		f.addNode(nil).queueCampaign(size)
		time.Sleep(300 * time.Millisecond)
		f.addNode(nil, withoutMainAccount)
		time.Sleep(300 * time.Millisecond)
		f.addNode(nil, withoutMainAccount, withoutSamples)
		time.Sleep(time.Minute)
		if got := len(f.findArrivals("", "")); got != size || f.advances.Load() > 12*size {
			f.t.Errorf("%d of %d messages arrived, and their routes were loaded %d times", got, size, f.advances.Load())
		}
	})
}

func TestStepBack_FailedSamplesAreNoEvidence(t *testing.T) {
	t.Parallel()
	runFleet(t, func(f *fleet) {
		f.samplesFail.Store(true)
		previous := f.addNode(nil)
		previous.queueCampaign(20)
		reminder := deliverytest.PairMessage("code", "reminder") // keeps the account in use
		reminder.SendAt = time.Now().Add(30 * time.Minute)
		previous.Accept(reminder)
		previous.Stop()
		n := f.addNode(nil, withoutMainAccount)
		time.Sleep(fleetGiveUpAfter + 5*time.Second)
		if got := len(f.findArrivals("", "")); got != 20 {
			f.t.Errorf("%d of 20 messages arrived", got)
		}
		time.Sleep(5 * time.Minute)
		if got := n.ListDegraded(); !slices.Contains(got, "job_failing") {
			f.t.Errorf("got the degraded parts %q, want job_failing", got)
		}
	})
}

// If no node can send, fallback and failover begin at most five seconds later than on nodes that never step back.
func TestStepBack_DoesNotHideAnOutage(t *testing.T) {
	deliverytest.RequireThoroughOrRace(t)
	t.Parallel()
	timeRescue := func(t *testing.T, nodes int, fault *channels.Result, rescuer string, opts ...deliverytest.Option) (took time.Duration) {
		runFleet(t, func(f *fleet) {
			var all []*fleetNode
			for range nodes {
				all = append(all, f.addNode(nil, append(opts, withoutRateLimit)...))
			}
			for _, n := range all {
				f.sendCode(n) // evidence from before the outage
			}
			for _, n := range all {
				n.fault.Store(fault)
			}
			began := time.Now()
			all[0].queueCampaign(20)
			time.Sleep(2 * time.Minute) // each node must notice the outage by itself
			rescued := f.findArrivals(rescuer, "offer/")
			if len(rescued) != 20 {
				f.t.Fatalf("%s sent %d of 20 messages", rescuer, len(rescued))
			}
			if got := all[0].ListDegraded(); !slices.Contains(got, "account:email.main") {
				f.t.Errorf("got the degraded parts %q, want the account", got)
			}
			took = rescued[0].at.Sub(began)
		})
		return took
	}
	compare := func(name string, fault *channels.Result, rescuer string, opts ...deliverytest.Option) {
		t.Run(name, func(t *testing.T) {
			for _, nodes := range []int{1, 3} {
				before := timeRescue(t, nodes, fault, rescuer, append(opts, withoutSamples)...)
				if after := timeRescue(t, nodes, fault, rescuer, opts...); after > before+5*time.Second {
					t.Errorf("%d nodes took %s, and %s without stepping back", nodes, after, before)
				}
			}
		})
	}
	for name, fault := range nodeFaults {
		compare("fallback/"+name, fault, "sms.main")
	}
	compare("failover", &deliverytest.Unreachable.Result, "email.backup", withFleetBackup)
}
