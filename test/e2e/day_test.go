package e2e

import (
	"flag"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/testkit"
)

var daySeed = flag.Uint64("day.seed", 0, "the seed of TestDay, or 0 for a random one")

// daySize is the scale of an ordinary day.
type daySize struct {
	tenants, suppressions, history, reminders, hosts int
	// campaign is the number of emails in a campaign. It and the steady traffic are sent at a rate per second.
	campaign, campaignRate, rate int
	// length is the time before the failover, during which latency is measured.
	length time.Duration
}

var dayScale = byScale(
	daySize{tenants: 40, suppressions: 2000, history: 1500, reminders: 400, hosts: 120, campaign: 100, campaignRate: 25, rate: 25, length: 15 * time.Second},
	daySize{tenants: 2000, suppressions: 200_000, history: 150_000, reminders: 20_000, hosts: 300, campaign: 1000, campaignRate: 100, rate: 120, length: 45 * time.Second})

// An installation with many tenants, a history and a few broken receivers goes through ordinary events. The providers'
// logs and Prometheus must show that it stays correct, private, quiet and, under "make day", fast.
func TestDay(t *testing.T) {
	if !measured {
		testkit.RequireThorough(t)
	}
	seed := *daySeed
	if seed == 0 {
		seed = 1 + rand.Uint64N(1e9)
	}
	t.Logf("seed %d; to repeat it: make day SEED=%[1]d", seed)
	for _, ledger := range []string{"postgres", "sqlite"} {
		t.Run(ledger, func(t *testing.T) {
			parallelUnlessMeasured(t)
			var baseline map[string]time.Duration
			if measured && !t.Run("new", func(t *testing.T) {
				d := newDay(t, ledger, seed, false)
				d.runOrdinaryHours()()
				baseline = d.measureLatency()
			}) {
				return
			}
			d := newDay(t, ledger, seed, true)
			stop := d.runOrdinaryHours()
			d.checkAlerts("NotifierCapPaused")
			d.failOver()
			d.checkAlerts("NotifierCapPaused", "NotifierFailedOver")
			d.restartEachNode()
			stop()
			d.checkAlerts("NotifierCapPaused", "NotifierFailedOver")
			d.checkLatency(baseline)
			d.checkRecords()
		})
	}
}

// runOrdinaryHours runs the events that must not affect latency. The steady traffic continues until stop is called.
func (d *day) runOrdinaryHours() (stop func()) {
	done := make(chan struct{})
	var steady, events sync.WaitGroup
	repeat := func(interval time.Duration, step func(*rand.Rand)) {
		r := d.newRand()
		steady.Go(func() {
			// Unlike a ticker, this catches up after a short stall, which must not lighten the load.
			for next := time.Now().Add(interval); ; next = clock.Later(next, time.Now().Add(-time.Second)).Add(interval) {
				select {
				case <-done:
					return
				case <-time.After(time.Until(next)):
					step(r)
				}
			}
		})
	}
	stop = sync.OnceFunc(func() {
		close(done)
		steady.Wait()
		d.senders.Wait()
	})
	d.t.Cleanup(stop)

	d.began = time.Now()
	repeat(time.Second/time.Duration(dayScale.rate), d.sendOrdinary)
	repeat(20*time.Second/time.Duration(dayScale.rate), d.sendToBadAddress)
	repeat(5*time.Second, d.sendToAllBrokenHosts)
	repeat(3*time.Second, d.stopAndStart)
	repeat(2*time.Second, d.unsubscribe)
	repeat(250*time.Millisecond, d.browse)
	list := []func(){d.sendCampaign, d.runAway, d.floodOneRecipient, d.erase, d.resend, d.addTenant, d.backUp}
	for i, slot := range d.newRand().Perm(len(list)) {
		events.Go(func() {
			time.Sleep(dayWarmUp + time.Duration(slot)*dayScale.length*2/3/time.Duration(len(list)))
			list[i]()
		})
	}
	time.Sleep(dayScale.length)
	events.Wait()
	d.measuredUntil = time.Now()
	d.logProgress("the ordinary hours have ended")
	return stop
}

// dayWarmUp is the time in which the nodes open their connections. Latency is measured afterwards.
const dayWarmUp = 2 * time.Second

// newRand returns the seed's next generator. Each goroutine needs its own.
func (d *day) newRand() *rand.Rand { return rand.New(rand.NewPCG(d.seed, d.generators.Add(1))) }

func (d *day) logProgress(stage string) {
	d.t.Helper()
	d.t.Logf("%s: %s", time.Since(d.created).Round(time.Second), stage)
}

func (d *day) requireNoError(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}
