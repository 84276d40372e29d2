package outages

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/rates"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

const incidentCampaignSize = 5000

// incident describes a fault and the traffic that meets it: a campaign, and one login code per second.
type incident struct {
	lasts time.Duration
	// channel defaults to SMS.
	channel notifier.Channel
	// during and after return the provider's responses. If they are nil, every request succeeds.
	during, after responder
	// disrupt, if set, causes a fault outside the provider, and returns when it has ended.
	disrupt func(*incidentRun)

	// The campaign is accepted just before the fault. If steady is true, 25 messages per second are accepted during it instead.
	steady, noCampaign bool
	// campaignTiming, if set, replaces the campaign's order, priority and durations.
	campaignTiming string
	maxPerSecond   float64
	backup         bool
}

// responder returns the result of one request. It runs under incidentRun.mu.
type responder func(*incidentRun) channels.Result

// incidentRun plays an incident against an engine with the default limits.
type incidentRun struct {
	incident
	registry   *prometheus.Registry
	start, end time.Time

	// node is nil during a restart.
	node atomic.Pointer[deliverytest.World]

	mu       sync.Mutex
	random   *rand.Rand
	messages map[string]*incidentMessage
	// requests holds the start of each request to the faulty account during the fault. retries counts the repeated ones.
	requests []time.Time
	retries  int
}

type incidentMessage struct {
	typ                  string
	acceptedAt, calledAt time.Time
	sent                 bool
}

func (r *incidentRun) addAccounts(c *delivery.Config, _ map[string]string) {
	r.registry = prometheus.NewRegistry()
	c.Registerer = r.registry
	c.Rates = rates.NewMemory()
	healthy := deliverytest.AccountWithDefaults(incidentProvider{run: r})
	for _, ch := range []notifier.Channel{notifier.ChannelEmail, r.channel} {
		c.Kinds[ch] = deliverytest.DefaultTimeoutKind{FakeKind: deliverytest.FakeKind{Name: ch}}
		c.Accounts[ch] = map[string]delivery.Account{"main": healthy}
	}
	faulty := deliverytest.AccountWithDefaults(incidentProvider{run: r, faulty: true})
	faulty.MaxPerSecond = r.maxPerSecond
	if r.backup {
		faulty.Failover.To = "backup"
		c.Accounts[r.channel]["backup"] = healthy
	}
	c.Accounts[r.channel]["main"] = faulty
}

// withPolicies adds the types campaign, code and routed_code. An SMS of the last type falls back to email.
func (r *incidentRun) withPolicies(t *testing.T) deliverytest.Option {
	const data = "data: {n: {required: true}}\n"
	direct := fmt.Sprintf("channels: [{channel: %s, account: main}]\n", r.channel)
	routed := direct
	if r.channel == notifier.ChannelSMS {
		routed = "route: first\nchannels: [{channel: sms, account: main, give_up_after: 30s}, email]\n"
	}
	campaign := "order: send_first\nexpires_after: 24h\npriority: bulk\n"
	if r.channel == notifier.ChannelWebhook {
		campaign = deliverytest.ExampleTiming(t, "payment_event")
	}
	code := deliverytest.ExampleTiming(t, "login_code")
	return func(_ *delivery.Config, policies map[string]string) {
		policies["campaign"] = data + direct + cmp.Or(r.campaignTiming, campaign)
		policies["code"] = data + direct + code
		policies["routed_code"] = data + routed + code
	}
}

type incidentProvider struct {
	run    *incidentRun
	faulty bool
}

func (incidentProvider) Close() error { return nil }

func (p incidentProvider) Send(ctx context.Context, c *channels.Call) channels.Result {
	if err := c.Guard.Pass(); err != nil {
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}
	}
	return deliverytest.AwaitResponse(ctx, p.respond(c.Delivery.Key))
}

func (p incidentProvider) respond(key string) channels.Result {
	r := p.run
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	m := r.messages[key]
	var fault responder
	switch {
	case !p.faulty || now.Before(r.start):
	case now.Before(r.end):
		fault = r.during
		r.requests = append(r.requests, now)
		if !m.calledAt.IsZero() {
			r.retries++
		}
	default:
		fault = r.after
	}
	res := channels.Result{Outcome: notifier.OutcomeSent}
	if fault != nil {
		res = fault(r)
	}
	if !m.sent {
		m.calledAt = now
		m.sent = res.Outcome == notifier.OutcomeSent
	}
	return res
}

func (r *incidentRun) newRequest(typ string) notifier.Request {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := len(r.messages)
	req := deliverytest.NewRequest(typ, deliverytest.NumberedKey(n))
	req.Recipient = req.Key
	req.To = map[notifier.Channel][]notifier.Address{
		notifier.ChannelSMS:     {{Value: fmt.Sprint("+1202", 5550000+n)}},
		notifier.ChannelEmail:   {{Value: req.Key + "@example.com"}},
		notifier.ChannelWebhook: {{Value: "https://shop.example/hook"}},
	}
	r.messages[req.Key] = &incidentMessage{typ: typ, acceptedAt: time.Now()}
	return req
}

// submit accepts n notifications concurrently, unless the node is restarting.
func (r *incidentRun) submit(typ string, n int) {
	node := r.node.Load()
	if node == nil {
		return
	}
	var requests sync.WaitGroup
	for range n {
		req := r.newRequest(typ)
		requests.Go(func() { node.Accept(req) })
	}
	requests.Wait()
}

// playIncident returns a minute after the fault has ended.
func playIncident(t *testing.T, in incident) *incidentRun {
	r := &incidentRun{incident: in, random: rand.New(rand.NewPCG(1, 1)), messages: map[string]*incidentMessage{}}
	r.channel = cmp.Or(r.channel, notifier.ChannelSMS)
	r.start = time.Now().Add(5500 * time.Millisecond) // between two codes
	r.end = r.start.Add(r.lasts)
	r.node.Store(deliverytest.NewWorld(t, r.addAccounts, r.withPolicies(t)))
	var codes sync.WaitGroup
	defer codes.Wait()
	codes.Go(func() {
		for time.Since(r.end) < time.Minute {
			for _, typ := range []string{"code", "routed_code"} {
				r.submit(typ, 1)
				time.Sleep(max(time.Second, r.lasts/360)) // limits the cost of long incidents
			}
		}
	})
	time.Sleep(time.Until(r.start) - time.Second)
	if !r.steady && !r.noCampaign {
		for range incidentCampaignSize / 100 {
			r.submit("campaign", 100)
		}
	}
	time.Sleep(time.Until(r.start))
	for r.steady && time.Now().Before(r.end) {
		r.submit("campaign", 5)
		time.Sleep(200 * time.Millisecond)
	}
	if r.disrupt != nil {
		r.disrupt(r)
	}
	return r
}

func pauseChannel(r *incidentRun) {
	node := r.node.Load()
	p := node.Pause(notifier.Pause{Channel: r.channel, By: "ann", Why: "a test"})
	time.Sleep(r.lasts)
	node.Resume(p.ID)
}

// restartNode replaces the node. If crashed is true, the old one leaves leases behind, including that of a code.
func restartNode(crashed, sharedLedger bool) func(*incidentRun) {
	return func(r *incidentRun) {
		old := r.node.Swap(nil)
		code := r.newRequest("code")
		code.SendAt = time.Now().Add(time.Second)
		old.Accept(code)
		old.Stop()
		time.Sleep(time.Until(r.end))
		if crashed {
			abandonLeases(old, r.channel)
		}
		setOwnership := func(c *delivery.Config, _ map[string]string) { c.SoleOwner = !sharedLedger }
		r.node.Store(deliverytest.OpenWorld(old.T, old.Path, r.addAccounts, r.withPolicies(old.T), setOwnership))
	}
}

func abandonLeases(stopped *deliverytest.World, ch notifier.Channel) {
	t := stopped.T
	l, err := sqlite.Open(t.Context(), stopped.Path)
	if err != nil {
		t.Fatal(err)
	}
	for _, priority := range notifier.AllPriorities() {
		lane := notifier.Lane{Channel: ch, Account: "main", Priority: priority}
		if _, err := l.Lease(t.Context(), lane, delivery.DefaultMaxInFlight*3/4, stopped.Engine.Owner()); err != nil {
			t.Error(err)
		}
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

// recoveryTimes holds delays since the end of the fault, or since acceptance if that was later.
type recoveryTimes struct {
	lastCode, campaignP95, campaignEnd time.Duration
	unsent                             map[string]int
}

func (r *incidentRun) measureRecovery() recoveryTimes {
	r.mu.Lock()
	defer r.mu.Unlock()
	times := recoveryTimes{unsent: map[string]int{}}
	var campaign []time.Duration
	for _, m := range r.messages {
		delay := max(0, min(m.calledAt.Sub(r.end), m.calledAt.Sub(m.acceptedAt))).Round(time.Second)
		if !m.sent {
			times.unsent[m.typ]++
		}
		if m.typ == "campaign" {
			campaign = append(campaign, delay)
		} else {
			times.lastCode = max(times.lastCode, delay)
		}
	}
	if len(campaign) > 0 {
		slices.Sort(campaign)
		times.campaignP95 = campaign[len(campaign)*95/100]
		times.campaignEnd = campaign[len(campaign)-1]
	}
	return times
}

// retryPercentage returns the retries per 100 first attempts during the fault.
func (r *incidentRun) retryPercentage() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return 100 * r.retries / (len(r.requests) - r.retries)
}
