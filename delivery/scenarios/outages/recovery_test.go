package outages

import (
	"cmp"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func failPercent(percent int, failure channels.Result) responder {
	return func(r *incidentRun) channels.Result {
		if r.random.IntN(100) < percent {
			return failure
		}
		return channels.Result{Outcome: notifier.OutcomeSent}
	}
}

// failEveryFourth never opens the circuit breaker, which random failures at the same rate soon do.
func failEveryFourth(r *incidentRun) channels.Result {
	if len(r.requests)%4 == 0 {
		return deliverytest.Result500
	}
	return channels.Result{Outcome: notifier.OutcomeSent}
}

// failUnderLoad fails 90% of the requests while there are more than 40 per second.
func failUnderLoad(failure channels.Result) responder {
	const capacity = 40
	return func(r *incidentRun) channels.Result {
		n := len(r.requests)
		if n > capacity && time.Since(r.requests[n-1-capacity]) < time.Second {
			return failPercent(90, failure)(r)
		}
		return channels.Result{Outcome: notifier.OutcomeSent}
	}
}

// losses limits how many messages of the campaign, and how many codes, never arrive.
type losses struct{ campaign, codes int }

// randomLosses allows for the 1.6% of SMS whose three attempts all fail if a quarter of the requests do.
var randomLosses = losses{campaign: 80, codes: 8}

func (limit losses) check(t *testing.T, unsent map[string]int) {
	t.Helper()
	got := losses{campaign: unsent["campaign"], codes: unsent["code"] + unsent["routed_code"]}
	if got.campaign > limit.campaign || got.codes > limit.codes {
		t.Errorf("never arrived: %+v, want at most %+v", got, limit)
	}
}

// TestRecovery checks, with the default limits, that retries stay few during a fault, that sending resumes soon after
// it, and how many messages arrive. Its log is the source of the tables in docs/development/benchmarks.md. The provider's
// seed is fixed, but the engine's jitter is not.
func TestRecovery(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	t.Run("during", testRetriesDuringFaults)
	t.Run("after", testDelaysAfterFaults)
	t.Run("quiet", testQuietOutages)
	t.Run("many held retries", func(t *testing.T) { synctest.Test(t, testManyHeldRetries) })
	t.Run("waiting is not lateness", func(t *testing.T) { synctest.Test(t, testWaitingIsNotLateness) })
}

func testRetriesDuringFaults(t *testing.T) {
	const webhook = notifier.ChannelWebhook
	urgent := deliverytest.ExampleTiming(t, "login_code")
	for name, tc := range map[string]struct {
		incident
		minPercent, maxPercent int
		lost                   losses
	}{
		"25% 500":                {incident{steady: true, during: failPercent(25, deliverytest.Result500)}, 5, 20, randomLosses},
		"50% 500":                {incident{steady: true, during: failPercent(50, deliverytest.Result500)}, 0, 30, losses{100, 25}},
		"50% 404":                {incident{steady: true, channel: webhook, during: failPercent(50, deliverytest.Result404)}, 5, 20, losses{5, 5}},
		"90% 404":                {incident{steady: true, channel: webhook, during: failPercent(90, deliverytest.Result404)}, 5, 20, losses{5, 10}},
		"500 under load":         {incident{during: failUnderLoad(deliverytest.Result500)}, 0, 30, randomLosses},
		"404 under load":         {incident{channel: webhook, during: failUnderLoad(deliverytest.Result404)}, 5, 30, losses{5, 5}},
		"25% 500, high priority": {incident{steady: true, campaignTiming: urgent, during: failPercent(25, deliverytest.Result500)}, 5, 20, randomLosses},
		"90% 404, high priority": {incident{steady: true, campaignTiming: urgent, channel: webhook, during: failPercent(90, deliverytest.Result404)},
			5, 20, losses{20, 10}},
		// Only the policy's backoff limits the retries of messages that were provably not processed.
		"90% greylisted": {incident{steady: true, channel: notifier.ChannelEmail, during: failPercent(90, deliverytest.ResultGreylisted)}, 150, 250, losses{}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				tc.lasts = 3 * time.Minute
				r := playIncident(t, tc.incident)
				r.node.Load().AwaitEmptyQueue()
				got := r.retryPercentage()
				unsent := r.measureRecovery().unsent
				t.Logf("%s: %d%% retries, unsent %v", name, got, unsent)
				tc.lost.check(t, unsent)
				if got < tc.minPercent || got > tc.maxPercent {
					t.Errorf("got %d retries per 100 first attempts, want %d to %d", got, tc.minPercent, tc.maxPercent)
				}
			})
		})
	}
}

type recoveryCase struct {
	name string
	incident
	// slow, if not zero, replaces the usual limits: a minute for every code, and two for 95% of the campaign.
	slow time.Duration
	lost losses
}

func recoveryCases() []recoveryCase {
	const (
		webhook    = notifier.ChannelWebhook
		deployment = 30 * time.Second
		claimFirst = "order: claim_first\nexpires_after: 24h\npriority: bulk\n"
	)
	partial := failPercent(25, deliverytest.Result500)
	notFound := failPercent(100, deliverytest.Result404)
	unreachable := failPercent(100, deliverytest.ResultUnreachable)
	// Codes expire after five minutes, so a longer fault loses the earlier ones.
	cases := []recoveryCase{
		{"25% 500", incident{lasts: time.Minute, during: partial}, 0, randomLosses},
		{"25% 500, rate limit", incident{lasts: time.Minute, during: partial, maxPerSecond: 100}, 0, randomLosses},
		{"25% 500, backup", incident{lasts: time.Minute, during: partial, backup: true}, 0, randomLosses},
		{"25% 500, claim_first", incident{lasts: time.Minute, during: partial, campaignTiming: claimFirst}, 0, losses{1400, randomLosses.codes}},
		{"every fourth 500", incident{lasts: time.Minute, during: failEveryFourth}, 0, randomLosses},
		{"60% 500", incident{lasts: time.Minute, during: failPercent(60, deliverytest.Result500)}, 0, losses{80, 16}},
		{"unreachable, backup", incident{lasts: time.Minute, during: unreachable, backup: true}, 0, losses{}},
		{"unreachable, claim_first", incident{lasts: time.Minute, during: unreachable, campaignTiming: claimFirst}, 0, losses{}},
		{"greylisted", incident{lasts: time.Minute, channel: notifier.ChannelEmail, during: failPercent(100, deliverytest.ResultGreylisted)}, 0, losses{}},
		{"401", incident{lasts: 2 * time.Minute, during: failPercent(100, deliverytest.Result401)}, 0, losses{}},
		{"host 404", incident{lasts: deployment, channel: webhook, during: notFound}, 0, losses{}},
		{"host 404, rate limit", incident{lasts: deployment, channel: webhook, during: notFound, maxPerSecond: 100}, 0, losses{}},
		{"host 404, then 5%", incident{lasts: deployment, channel: webhook, during: notFound, after: failPercent(5, deliverytest.Result404)},
			6 * time.Minute, losses{}},
		{"host 404, then 20%", incident{lasts: deployment, channel: webhook, during: notFound, after: failPercent(20, deliverytest.Result404)},
			2 * time.Hour, losses{3, 1}},
		{"host 404", incident{lasts: 15 * time.Minute, channel: webhook, during: notFound}, 6 * time.Minute, losses{codes: 270}},
		{"host 500", incident{lasts: deployment, channel: webhook, during: failPercent(100, deliverytest.Result500)}, 0, losses{}},
		{"host 500", incident{lasts: 6 * time.Minute, channel: webhook, during: failPercent(100, deliverytest.Result500)}, 6 * time.Minute, losses{codes: 330}},
		{"pause", incident{lasts: 2 * time.Minute, disrupt: pauseChannel}, 0, losses{}},
		{"restart", incident{lasts: 10 * time.Second, disrupt: restartNode(false, false)}, 0, losses{}},
		{"crash", incident{lasts: 10 * time.Second, disrupt: restartNode(true, false)}, 0, losses{}},
		{"crash, shared ledger", incident{lasts: 2 * time.Second, disrupt: restartNode(true, true)}, 0, losses{}},
	}
	for _, lasts := range []time.Duration{10 * time.Second, 2 * time.Minute, 30 * time.Minute} {
		var lost losses
		if lasts == 30*time.Minute {
			lost.codes = 160 // of the 180 that have no fallback
		}
		cases = append(cases,
			recoveryCase{"unreachable", incident{lasts: lasts, during: unreachable}, 0, lost},
			recoveryCase{"hang", incident{lasts: lasts, during: failPercent(100, deliverytest.LostReply)}, 0, lost},
			recoveryCase{"429", incident{lasts: lasts, during: failPercent(100, deliverytest.Result429)}, 0, lost})
	}
	return cases
}

func testDelaysAfterFaults(t *testing.T) {
	for _, tc := range recoveryCases() {
		for _, traffic := range []string{"campaign", "codes only"} {
			tc := tc
			tc.noCampaign = traffic != "campaign"
			t.Run(fmt.Sprintf("%s/%s, %s", traffic, tc.name, tc.lasts), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, tc.check)
			})
		}
	}
}

func (tc recoveryCase) check(t *testing.T) {
	r := playIncident(t, tc.incident)
	r.node.Load().AwaitEmptyQueue()
	got := r.measureRecovery()
	expired := deliverytest.SumCounterByLabel(t, r.registry, "notifier_finished_total", "expired")
	deferrals := deliverytest.SumCounterByLabel(t, r.registry, "notifier_retry_budget_exhausted_total", "main")
	t.Logf("%s: last code %s, 95%% of the campaign %s, all %s, unsent %v, deferrals %.0f",
		t.Name(), got.lastCode, got.campaignP95, got.campaignEnd, got.unsent, deferrals)
	tc.lost.check(t, got.unsent)
	if limit := cmp.Or(tc.slow, time.Minute); got.lastCode > limit {
		t.Errorf("a code waited for %s after the fault, want at most %s", got.lastCode, limit)
	}
	if limit := cmp.Or(tc.slow, 2*time.Minute); got.campaignP95 > limit {
		t.Errorf("95%% of the campaign took %s after the fault, want at most %s", got.campaignP95, limit)
	}
	if tc.lasts <= 2*time.Minute && expired > 0 {
		t.Errorf("%.0f deliveries expired, although the fault was much shorter than their lifetime", expired)
	}
}

// testManyHeldRetries checks that thousands of held retries neither hide a new message from the search for a probe nor
// delay another tenant.
func testManyHeldRetries(t *testing.T) {
	const held = 2000
	r := deliverytest.StartQuietRun(t, deliverytest.QuietOutage{Phases: deliverytest.FailFor(4*time.Minute, deliverytest.Result500)})
	r.Node(0).Stop()
	r.Running[0] = deliverytest.NewWorld(t, r.Shared, r.WithAccounts(true), func(c *delivery.Config, _ map[string]string) {
		// Without a circuit breaker or a budget, the whole backlog reaches its last retry.
		c.Accounts[notifier.ChannelSMS]["main"] = delivery.Account{Channel: deliverytest.QuietProvider{Run: r, Phases: r.Phases}}
	})
	for range held {
		r.Submit("alert")
	}
	r.SleepUntil(time.Minute)
	r.Node(0).Stop()
	r.Running[0] = r.StartNode(true)
	for range 10 {
		r.Submit("reminder") // they open the breaker, and then wait between probes
	}
	r.SleepUntil(4 * time.Minute)
	r.Submit("alert/other tenant", func(req *notifier.Request) { req.Tenant = "other" })
	r.Node(0).AwaitEmptyQueue()
	for name, limit := range map[string]time.Duration{"alert": 2 * time.Minute, "alert/other tenant": 20 * time.Second} {
		got := r.CountArrivals()[name]
		t.Logf("%s: %+v", name, got)
		if got.Lost > 0 || got.Delay > limit || got.MostRequests > 3 {
			t.Errorf("%s: got %+v, want no loss, at most 3 requests and a delay of at most %s", name, got, limit)
		}
	}
}

// testWaitingIsNotLateness checks that deliveries that wait on purpose do not raise NotifierOldestDue, whose limit is five minutes.
func testWaitingIsNotLateness(t *testing.T) {
	r := deliverytest.StartQuietRun(t, deliverytest.QuietOutage{Phases: deliverytest.FailFor(time.Hour, deliverytest.LostReply)})
	for minute := range 60 {
		r.Submit("reminder")
		if minute < 5 {
			r.Submit("alert")
		}
		time.Sleep(time.Minute)
		backlog, err := r.Node(0).Engine.Backlog(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range backlog {
			if !b.OldestDue.IsZero() && time.Since(b.OldestDue) > 5*time.Minute {
				t.Fatalf("minute %d: a delivery (%s) has been due for %s", minute, b.Reason, time.Since(b.OldestDue))
			}
		}
		if minute > 5 && !r.ReportsHeldRetries() {
			t.Fatalf("minute %d: held retries are not reported", minute)
		}
	}
}
