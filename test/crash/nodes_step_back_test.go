package crash

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// nodeFault is a reason why a node cannot send email.
type nodeFault struct {
	name string
	// inject changes the configuration in a node's directory.
	inject func(f *faultyFleet, dir string)
	// degraded is the part that the node reports once it has noticed the fault. It is empty if all nodes share the fault.
	degraded string
	// lacksAccount is true if the node's own codes would use another account.
	lacksAccount bool
}

const degradedEmail = "account:email.main"

var nodeFaults = []nodeFault{
	{name: "refused egress", degraded: degradedEmail, inject: func(f *faultyFleet, dir string) {
		f.RequireNoError(f.intercept(dir, f.sim.SMTPAddr()).Refuse(true))
	}},
	{name: "dropped egress", degraded: degradedEmail, inject: func(f *faultyFleet, dir string) {
		f.intercept(dir, f.sim.SMTPAddr()).Blackhole(true)
	}},
	{name: "stale credential", degraded: degradedEmail, inject: func(f *faultyFleet, dir string) {
		e2e.ReplaceInConfig(f.t, dir, f.sim.Files().SMTPPassword+"@", "stale@")
	}},
	{name: "no such account", degraded: degradedEmail, lacksAccount: true, inject: func(f *faultyFleet, dir string) {
		e2e.ReplaceInConfig(f.t, dir, "email:\n    main:", "email:\n    other:")
	}},
	{name: "no Redis", degraded: "redis", inject: func(f *faultyFleet, dir string) {
		f.RequireNoError(f.intercept(dir, f.redis.Addr()).Refuse(true))
	}},
	{name: "ten connections for all", inject: func(f *faultyFleet, dir string) {
		e2e.ReplaceInConfig(f.t, dir, f.sim.SMTPAddr(), f.limitedSMTP)
	}},
}

const (
	routedCampaign = 2000
	// firstCode is the number of the first recipient of a login code.
	firstCode = 10_000
)

// While one of three nodes cannot send, a routed campaign stays on email, and login codes stay prompt.
func TestNodes_OneCannotSend(t *testing.T) {
	e2e.RequireFullRun(t)
	e2e.ParallelUnlessMeasured(t)
	for _, fault := range nodeFaults {
		t.Run(fault.name, func(t *testing.T) {
			f := newFaultyFleet(t)
			for i := range 3 {
				dir := f.addNode(testkit.Binary(t))
				if i == 2 || fault.degraded == "" {
					fault.inject(f, dir)
				}
			}
			f.EachNode((*e2e.Server).Start)
			var campaign sync.WaitGroup
			campaign.Go(f.queueCampaign)
			defer campaign.Wait()
			codes := f.sendCodes(fault)
			campaign.Wait()
			f.AwaitAllFinished()
			f.checkArrivals(codes)
			f.CheckLedger()
		})
	}
}

// faultyFleet is a cluster with the default limits, whose nodes have separate configurations.
type faultyFleet struct {
	e2e.Cluster
	t     *testing.T
	sim   *simulate.Server
	redis *servertest.Redis
	dir   string
	// limitedSMTP is an address of the mail server that allows ten connections.
	limitedSMTP string
}

func newFaultyFleet(t *testing.T) *faultyFleet {
	f := &faultyFleet{t: t, sim: e2e.StartProviders(t), redis: servertest.NewRedis(t), Cluster: e2e.Cluster{T: t, Database: e2e.LedgerDatabase(t)}}
	f.sim.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultDelay, Delay: 150 * time.Millisecond}})
	f.limitedSMTP = e2e.LimitConnections(t, f.sim.SMTPAddr(), 10, new(atomic.Int64))
	const (
		common = "order: claim_first\ndata: {text: {required: true}}\nexpires_after: 1h\n"
		email  = "channel: email, template: note, send_timeout: 20s"
	)
	f.dir = e2e.WriteInstallation(t, f.sim, 0, map[string]string{
		"code":  common + "priority: high\nchannels: [{" + email + "}]\n",
		"offer": common + "priority: bulk\nroute: first\nchannels: [{" + email + ", give_up_after: 8s}, {channel: sms, template: note}]\n",
	})
	e2e.AddSMS(t, f.dir, f.sim)
	// The rate limit makes the campaign last several times as long as give_up_after.
	e2e.ReplaceInConfig(t, f.dir, "tls: starttls,", "tls: starttls, max_per_second: 80,")
	return f
}

// addNode adds a node without starting it, and returns its directory.
func (f *faultyFleet) addNode(bin string) string {
	dir := e2e.NodeFolder(f.t, f.dir, f.Database, f.redis.URL())
	f.Nodes = append(f.Nodes, e2e.NewServer(f.t, bin, dir))
	return dir
}

// intercept puts a proxy between a node and a server.
func (f *faultyFleet) intercept(dir, addr string) *servertest.Proxy {
	proxy := servertest.NewProxy(f.t, addr)
	e2e.ReplaceInConfig(f.t, dir, addr, proxy.Addr())
	return proxy
}

func (f *faultyFleet) queueCampaign() {
	const clients = 20
	var running sync.WaitGroup
	for client := range clients {
		running.Go(func() {
			for i := client; i < routedCampaign; i += clients {
				m := e2e.MessageTo(f.sim, "offer", "email", i)
				maps.Copy(m.To, e2e.AddressesFor(f.sim, "sms", i))
				if _, err := f.Nodes[0].Send(m); err != nil {
					f.t.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
}

// sendCodes submits codes to each node in turn, once the last node has noticed its fault. It returns when each was submitted.
func (f *faultyFleet) sendCodes(fault nodeFault) (submitted []time.Time) {
	testkit.Eventually(f.t, "the fault is noticed", func() bool {
		if fault.degraded == "" {
			return len(f.sim.Effects()) >= routedCampaign/10
		}
		return f.Nodes[2].SumMetricWithLabel("notifier_degraded", fmt.Sprintf("%q", fault.degraded)) > 0
	})
	nodes := f.Nodes
	if fault.lacksAccount {
		nodes = nodes[:2]
	}
	for i := range 60 {
		<-time.After(250 * time.Millisecond)
		submitted = append(submitted, time.Now())
		nodes[i%len(nodes)].MustSend(e2e.MessageTo(f.sim, "code", "email", firstCode+i), false)
	}
	return submitted
}

func (f *faultyFleet) checkArrivals(codes []time.Time) {
	arrivals := map[string][]time.Time{}
	for _, e := range f.sim.Effects() {
		if e.TookEffect {
			arrivals[e.Address] = append(arrivals[e.Address], e.Time)
		}
	}
	fallbacks := 0
	for i := range routedCampaign {
		emails := len(arrivals[e2e.AddressOf(f.sim, "email", i)])
		sms := len(arrivals[e2e.AddressOf(f.sim, "sms", i)])
		if emails+sms != 1 {
			f.t.Errorf("recipient %d got %d emails and %d SMS, want one message", i, emails, sms)
		}
		fallbacks += sms
	}
	var delays []time.Duration
	for i, submitted := range codes {
		got := arrivals[e2e.AddressOf(f.sim, "email", firstCode+i)]
		if len(got) != 1 {
			f.t.Fatalf("code %d arrived %d times, want once", i, len(got))
		}
		delays = append(delays, got[0].Sub(submitted).Round(time.Millisecond))
	}
	slices.Sort(delays)
	p95 := delays[len(delays)*95/100-1]
	f.t.Logf("%d of %d emails became SMS; 95%% of the codes took at most %s, and all %s", fallbacks, routedCampaign, p95, slices.Max(delays))
	if fallbacks > routedCampaign/50 {
		f.t.Error("want at most 2% as SMS")
	}
	if e2e.Measured && p95 > 5*time.Second {
		f.t.Error("want 95% of the codes within 5 s")
	}
}
