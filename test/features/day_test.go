package features

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

var daySeed = flag.Uint64("day.seed", 0, "the seed of TestDay, or 0 for a random one")

// daySize is the scale of an ordinary day.
type daySize struct {
	tenants, suppressions, history, reminders, hosts int
	// dueReminders is the number of stored reminders that fall due today, one per second.
	dueReminders int
	// campaign is the number of emails in a campaign. It and the steady traffic are sent at a rate per second.
	campaign, campaignRate, rate int
	// shift is the minimum length of a shift.
	shift time.Duration
}

// shiftRateDivisor divides the rates of messages, page views and STOPs during the shifts, in which two installations
// share the machine. At the full rates, their latency on two cores would measure only the wait for a CPU.
var shiftRateDivisor = e2e.ByScale(1, 5)

var dayScale = e2e.ByScale(
	daySize{
		tenants: 40, suppressions: 2000, history: 1500, reminders: 400, hosts: 120, dueReminders: 120,
		campaign: 100, campaignRate: 25, rate: 25, shift: 6 * time.Second,
	},
	daySize{
		tenants: 2000, suppressions: 200_000, history: 150_000, reminders: 20_000, hosts: 300, dueReminders: 900,
		campaign: 600 / shiftRateDivisor, campaignRate: 60 / shiftRateDivisor, rate: 70, shift: 20 * time.Second,
	})

// TestDay runs an installation that has been in use for months through an ordinary day: once on three nodes with Postgres
// and Redis, and once on one node with SQLite. Each ledger spends two to three minutes under traffic, so the test cannot
// reveal a problem that takes hours to develop. "make day" runs it at full scale (see dayScale), and SEED=N repeats a
// run's scenarios. "make thorough" includes a small run without the latency and CPU checks.
//
// The installation uses the example policies. Its accounts have the default limits, except that the webhook account's
// max_in_flight is raised for the hanging hosts. The day consists of:
//
//   - History: tenants, suppressions, and notifications from 100 days, of which 5% failed. The oldest ten days are past
//     retention. Some reminders are scheduled for later, and one more stored reminder falls due every second.
//   - Traffic: half of the requests go to returning recipients. Email and SMS providers send receipts, some messages have
//     a fallback route, and a tenth of the tenants consume events.
//   - Constant faults: 5% of webhook hosts, 3% of device tokens, 3% of mailboxes, and all addresses of one tenant are
//     broken. Receipts come late, twice or never, and the providers' errors quote the content.
//   - Scenarios: campaigns, STOP and START replies, unsubscribes, erasures, resends, new tenants, backups, dashboard use,
//     a campaign that exceeds its cap, a failover and a rolling restart.
//
// The test reads the providers' logs and Prometheus, and fails if:
//
//   - A guarantee or cap is broken, a message to a healthy address does not arrive, or a message reaches someone who
//     opted out.
//   - A reminder is sent early, or a fallback is missing or unnecessary.
//   - A delivery's final state, its last event or the usage report differs from the providers' records.
//   - Retention keeps expired content or records, or removes them too soon.
//   - A tenant's content appears to another caller, or a secret appears in a log.
//   - A broken receiver pages an operator, or an incident raises no alert. The alerting rules run 30 times faster than
//     normal, so the restart of the only SQLite node is allowed to page.
//   - /statusz reports anything except the runaway's pause and a node's restart.
//   - Login codes or webhooks to healthy addresses take 100 ms or more, and over three times as long as on a new, healthy
//     installation.
//   - The new installation's own p99 exceeds 400 ms, which means that the machine is too busy for a comparison.
//   - The nodes and stores use over twice as much CPU time per message as those of the new installation.
//
// To compare latency, the two installations take turns, for three shifts of about 20 seconds each. Every shift includes a
// campaign, a backup, an erasure and a reload. The test measures each shift's p99 from request to provider, and compares
// the two installations' medians, so that one stall of the machine does not decide the result. Each shift's p95 has the
// same limit as the median p99.
//
// On two cores, the nodes, stores and simulated providers compete for CPU time, so brief stalls in two of the three shifts
// can fail the latency check. The test logs each second's slowest message, which shows whether a failure comes from such
// stalls or from a lasting slowdown.
func TestDay(t *testing.T) {
	e2e.RequireFullRun(t)
	seed := *daySeed
	if seed == 0 {
		seed = 1 + rand.Uint64N(1e9)
	}
	t.Logf("seed %d; to repeat it: make day SEED=%[1]d", seed)
	for _, ledger := range []string{"postgres", "sqlite"} {
		t.Run(ledger, func(t *testing.T) {
			e2e.ParallelUnlessMeasured(t)
			d := newDay(t, ledger, seed, true)
			installations := []*day{d}
			if e2e.Measured {
				installations = append(installations, newDay(t, ledger, seed, false))
			}
			// The installations take turns, so that a change in the machine's speed affects both.
			for shift := range dayShifts {
				for _, installation := range installations {
					endWait := func() {}
					if installation != d {
						endWait = d.trickleWebhooks()
					}
					if shift == 0 {
						installation.start() // not sooner, so that the first shift runs while retention catches up
						installation.stopWatching = installation.watchStatus()
						defer installation.stopWatching()
					}
					installation.runShift(shift)
					endWait()
				}
			}
			for _, baseline := range installations[1:] {
				d.checkLatency(baseline)
				d.checkCPU(baseline)
				baseline.stopWatching()
				baseline.receipts.stop()
				baseline.EachNode((*e2e.Server).Kill)
			}
			stop := d.startTraffic(1)
			d.checkAlerts("NotifierCapPaused")
			d.failOver()
			d.checkAlerts("NotifierCapPaused", "NotifierFailedOver")
			d.restartEachNode()
			stop()
			d.checkAlerts("NotifierCapPaused", "NotifierFailedOver")
			d.stopWatching()
			d.finish()
			d.checkRecords()
		})
	}
}

// runShift runs the steady traffic, and the scenarios that must not affect its latency. They start one after the
// other, in an order that depends on the seed, and the long ones overlap.
func (d *day) runShift(shift int) {
	type scenario struct {
		name string
		run  func()
	}
	mailing := scenario{"campaign", func() { d.sendCampaign(numberedTenant(shift)) }}
	if shift == dayShifts-1 {
		mailing = scenario{"runaway", d.runAway}
	}
	list := []scenario{
		mailing,
		{"flood", d.floodOneRecipient},
		{"erasure", func() { d.erase(merchants + shift) }},
		{"resend", d.resend},
		{"reload", func() { d.addTenant(fmt.Sprint("added-", shift)) }},
		{"backup", d.backUp},
	}
	began := time.Now()
	before := d.readCPUUsage()
	stop := d.startTraffic(shiftRateDivisor)
	defer stop()
	var running sync.WaitGroup
	var names []string
	for slot, i := range rand.New(rand.NewPCG(d.seed, uint64(shift))).Perm(len(list)) {
		names = append(names, list[i].name)
		running.Go(func() {
			time.Sleep(dayWarmUp + time.Duration(slot)*dayScale.shift/9)
			list[i].run()
		})
	}
	time.Sleep(dayScale.shift)
	running.Wait()
	d.shifts = append(d.shifts, dayPeriod{began.Add(dayWarmUp), time.Now()})
	d.addCPUUsageSince(before)
	d.logProgress(fmt.Sprintf("shift %d with %v has ended", shift+1, names))
}

// trickleWebhooks sends an occasional webhook to a healthy host until stop is called. Without it, an installation that
// waits for its turn only retries broken hosts, which can count as a stalled account after 25 seconds.
func (d *day) trickleWebhooks() (stop func()) {
	send := func(*rand.Rand) { d.send(d.newMessage(largestTenant, "payment_event", d.newPerson())) }
	return d.startActivities(1, []dayActivity{{time.Second, send}})
}

// startTraffic sends the steady traffic, at its rates divided by divisor, until stop is called.
func (d *day) startTraffic(divisor int) (stop func()) {
	return d.startActivities(divisor, []dayActivity{
		{time.Second / time.Duration(dayScale.rate), d.sendOrdinary},
		{20 * time.Second / time.Duration(dayScale.rate), d.sendToBadAddress},
		{5 * time.Second, d.sendToAllBrokenHosts},
		{2 * time.Second, d.sendWithFallbacks},
		{3 * time.Second, d.stopAndStart},
		{2 * time.Second, d.unsubscribe},
		{250 * time.Millisecond, d.browse},
	})
}

// A dayActivity is a step that users repeat at an interval.
type dayActivity struct {
	interval time.Duration
	step     func(*rand.Rand)
}

// startActivities repeats each activity, at its rate divided by divisor, until stop is called.
func (d *day) startActivities(divisor int, activities []dayActivity) (stop func()) {
	done := make(chan struct{})
	var running sync.WaitGroup
	for _, activity := range activities {
		interval := activity.interval * time.Duration(divisor)
		r := d.newRand()
		first := time.Now().Add(time.Duration(r.Int64N(int64(interval)))) // independent users do not act in step
		running.Go(func() {
			// Unlike a ticker, this catches up after a short stall, which must not lighten the load.
			for next := first; ; next = clock.Later(next, time.Now().Add(-time.Second)).Add(interval) {
				select {
				case <-done:
					return
				case <-time.After(time.Until(next) + rand.N(min(interval, maxJitter))):
					activity.step(r)
				}
			}
		})
	}
	stop = sync.OnceFunc(func() {
		close(done)
		running.Wait()
		d.senders.Wait()
	})
	d.t.Cleanup(stop)
	return stop
}

const (
	// dayShifts is the number of periods in which latency is measured.
	dayShifts = 3
	// dayWarmUp is the start of a shift, in which the nodes open their connections. It is not measured.
	dayWarmUp = time.Second
	// maxJitter limits the random delay of each step of the steady traffic. At exact intervals, a message would meet a
	// job that runs once a second either every time or never, and that chance would decide a shift's p99.
	maxJitter = 100 * time.Millisecond
)

// newRand returns the seed's next generator. Each goroutine needs its own.
func (d *day) newRand() *rand.Rand { return rand.New(rand.NewPCG(d.seed, d.generators.Add(1))) }

func (d *day) logProgress(stage string) {
	d.t.Helper()
	d.t.Logf("%s, after %s: %s", map[bool]string{true: "lived-in", false: "new"}[d.livedIn], time.Since(d.created).Round(time.Second), stage)
}
