package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/ledger/postgres"
	"github.com/notifier/notifier/servertest"
)

// outageSize is how much goes through an outage of a test, or of a measurement.
type outageSize struct {
	orders  int // deliveries of each order
	few     int // those of priority high, bulk, and about to expire
	callers int // requests to the nodes at a time
	lasts   time.Duration
	// round is how long each of the rounds is in which another account is watched,
	// and every how often a message goes through it.
	round, every time.Duration
	probe        time.Duration
	inFlight     int
	perSecond    int
	// sendTimeout is what a call may take to the provider that is away, lease how
	// long until another node takes over: beyond what a busy machine needs.
	sendTimeout, lease time.Duration
	// patience is how much longer than at full rate the backlog may take.
	patience time.Duration
	// expires is how long a few of the messages are of use.
	expires time.Duration
}

// outageNodes is how many nodes meet the outage; outageAfter opens their breakers.
var outageNodes = sized(2, 3)

const outageAfter = 5

// sizeOfOutage is that of a test, which lasts until every breaker is open, or with
// "make outages" ten minutes at a tenth of their length: a minute, with probes ten
// times as often as by default.
func sizeOfOutage() outageSize {
	if measured {
		orders := 50_000
		if n, err := strconv.Atoi(os.Getenv("NOTIFIER_OUTAGE_ORDERS")); err == nil {
			orders = n // for a machine that has something else to do
		}
		return outageSize{orders: orders, few: 1000, callers: 48, lasts: time.Minute, round: 5 * time.Second, every: 10 * time.Millisecond, probe: time.Second,
			inFlight: 100, perSecond: 1000, sendTimeout: 5 * time.Second, lease: time.Minute, patience: 15 * time.Minute, expires: 30 * time.Second}
	}
	return outageSize{orders: 30, few: 10, callers: 6, probe: 300 * time.Millisecond, inFlight: 6, perSecond: 400, sendTimeout: 4 * time.Second,
		lease: time.Minute, expires: time.Second}
}

// outages are the ways in which a provider is not there.
var outages = [...]struct {
	name string
	// fault is the simulator's, else begin and end are the network's.
	fault      *simulate.Fault
	begin, end func(*servertest.Proxy) error
	why        notifier.Reason
}{
	{name: "dial refused", why: notifier.ReasonBreaker,
		begin: func(p *servertest.Proxy) error { defer p.Cut(); return p.Refuse(true) },
		end:   func(p *servertest.Proxy) error { return p.Refuse(false) }},
	{name: "black hole", why: notifier.ReasonBreaker,
		begin: func(p *servertest.Proxy) error { p.Blackhole(true); return nil },
		end:   func(p *servertest.Proxy) error { p.Blackhole(false); return nil }},
	{name: "reset after the request", why: notifier.ReasonBreaker, fault: &simulate.Fault{Channel: "apns", Kind: simulate.FaultDropReply}},
	{name: "503", why: notifier.ReasonBreaker, fault: &simulate.Fault{Channel: "apns", Kind: simulate.FaultStatus, Status: 503, Reason: "ServiceUnavailable"}},
	{name: "403 on our key", why: notifier.ReasonBadCredentials, fault: &simulate.Fault{Channel: "apns", Kind: simulate.FaultStatus, Status: 403, Reason: "InvalidProviderToken"}},
}

// Some nodes with a backlog, and a provider that is not there for a while. Where
// it is measured each outage meets nodes and a ledger of its own, and nodes beside
// them have none.
func TestOutages(t *testing.T) {
	t.Parallel()
	bin := buildBinary(t)
	w := newOutageWorld(t, bin)
	calm := w
	for _, o := range outages {
		t.Run(strings.ReplaceAll(o.name, " ", "_"), func(t *testing.T) {
			if measured {
				w = newOutageWorld(t, bin)
			}
			w.begin(t)
			w.warm()
			w.must(func() error {
				if o.fault != nil {
					w.sim.SetFaults([]simulate.Fault{*o.fault})
					return nil
				}
				return o.begin(w.proxy)
			})
			began := time.Now()
			w.load()
			w.awaitOpen(o.why)
			var others bystanders
			if measured {
				others = w.bystanders(calm)
			}
			<-time.After(time.Until(began.Add(w.lasts)))
			w.must(func() error {
				if o.fault != nil {
					w.sim.SetFaults(nil)
					return nil
				}
				return o.end(w.proxy)
			})
			ended := time.Now()
			w.drain()
			w.awaitClosed()
			if line := w.check(o.name, began, ended); measured {
				keepOutage(t, line+others.check(t))
			}
		})
	}
}

// begin has the world belong to the test of one outage: what was sent through
// another one before is over.
func (w *outageWorld) begin(t *testing.T) {
	for _, ids := range w.ids {
		for _, id := range ids {
			w.over[id] = true
		}
	}
	w.t, w.ids = t, map[string][]string{}
	for _, s := range w.nodes {
		s.t = t
	}
}

// outageWorld is one outage's nodes and what was sent through them.
type outageWorld struct {
	*cluster
	outageSize
	sim   *simulate.Server
	proxy *servertest.Proxy
	// ids are those of each type, and of the bystanders before and during it.
	ids map[string][]string
	// over are those of earlier outages.
	over map[string]bool
	n    int
}

func newOutageWorld(t *testing.T, bin string) *outageWorld {
	return newOutageWorldOver(t, bin, servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).URL(), "")
}

// newOutageWorldOver is newOutageWorld over stores of the test's own, with a line more in
// every policy.
func newOutageWorldOver(t *testing.T, bin, database, claims, line string) *outageWorld {
	w := &outageWorld{outageSize: sizeOfOutage(), sim: startProviders(t), ids: map[string][]string{}, over: map[string]bool{}}
	w.proxy = servertest.NewProxy(t, strings.TrimPrefix(w.sim.APNsURL(), "https://"))
	policy := func(order notifier.Order, channel, more string) string {
		patience := w.sendTimeout
		if channel == "fcm" {
			patience = 10 * time.Second // it is well: what is slow is the machine
		}
		return fmt.Sprintf("order: %s\ndescription: For a test.\nchannels: [{channel: %s, template: note, send_timeout: %s}]\ndata: {text: {required: true}}\nlease: %s\n"+
			"retry: {initial: 100ms, factor: 2, max: 1s}\n%s", order, channel, patience, max(w.lease, 2*patience), more+line)
	}
	dir := installation(t, w.sim, w.inFlight, map[string]string{
		"claim": policy(notifier.OrderClaimFirst, "apns", "expires_after: 2h\n"),
		"send":  policy(notifier.OrderSendFirst, "apns", "expires_after: 2h\n"),
		"high":  policy(notifier.OrderSendFirst, "apns", "expires_after: 2h\npriority: high\n"),
		"bulk":  policy(notifier.OrderSendFirst, "apns", "expires_after: 2h\npriority: bulk\n"),
		"soon":  policy(notifier.OrderSendFirst, "apns", fmt.Sprintf("expires_after: %s\n", w.expires)),
		"other": policy(notifier.OrderSendFirst, "fcm", "expires_after: 2h\n"),
	})
	w.limit(t, dir)
	w.cluster = newCluster(t, bin, dir, outageNodes, database, database, claims)
	kept := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: w.callers}, Timeout: testkit.Timeout}
	t.Cleanup(kept.CloseIdleConnections)
	for _, s := range w.nodes {
		s.client = kept
	}
	return w
}

// limit sets the limits of the account that the outage is for, puts the proxy
// in its way, and adds one that goes on.
func (w *outageWorld) limit(t *testing.T, dir string) {
	name := filepath.Join(dir, configName)
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	f := w.sim.Files()
	limited := strings.NewReplacer(
		w.sim.APNsURL(), w.proxy.URL(w.sim.APNsURL()),
		"environment: production,", fmt.Sprintf("environment: production, max_per_second: %d, breaker: {after: %d, probe: %s},", w.perSecond, outageAfter, w.probe),
		"channels:\n", fmt.Sprintf("channels:\n  fcm: {shop: {credentials_file: %q, endpoint: %q, ca_file: %q, allow_private: true}}\n", f.FCMCredentialsFile, w.sim.FCMURL(), f.CAFile),
	).Replace(string(text))
	if err := os.WriteFile(name, []byte(limited), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (w *outageWorld) must(do func() error) {
	w.t.Helper()
	if err := do(); err != nil {
		w.t.Fatal(err)
	}
}

// send sends n messages of a type through the nodes, several at once.
func (w *outageWorld) send(typ string, n, at int) (ids []string) {
	ids = make([]string, n)
	work := make(chan int)
	var all sync.WaitGroup
	for range w.callers {
		all.Go(func() {
			for i := range work {
				id, err := w.nodes[i%len(w.nodes)].send(message{Key: fmt.Sprintf("%s-%d", typ, at+i), Type: typ, Recipient: fmt.Sprintf("u_%d", at+i),
					To: to(w.sim, "apns", at+i), Data: map[string]string{"text": "hello"}})
				if err != nil {
					w.t.Error(err)
				}
				ids[i] = id
			}
		})
	}
	for i := range n {
		work <- i
	}
	close(work)
	all.Wait()
	if w.t.Failed() {
		w.t.FailNow()
	}
	return ids
}

// load accepts the backlog while the provider is away.
func (w *outageWorld) load() {
	for _, typ := range []string{"soon", "claim", "bulk", "send", "high"} {
		n := w.few
		if typ == "claim" || typ == "send" {
			n = w.orders
		}
		w.ids[typ] = append(w.ids[typ], w.send(typ, n, w.n)...)
		w.n += n
	}
}

// warm has every node connected, so that the outage meets requests on the wire.
func (w *outageWorld) warm() {
	n := 10 * outageNodes
	w.ids["send"] = w.send("send", n, w.n)
	w.n += n
	w.drain()
}

// awaitOpen waits until every node says what its account waits for.
func (w *outageWorld) awaitOpen(why notifier.Reason) {
	w.t.Helper()
	newest := w.ids["bulk"][len(w.ids["bulk"])-1]
	for _, s := range w.nodes {
		testkit.Eventually(w.t, "a node says that the account is degraded", s.shut)
		testkit.Eventually(w.t, "it shows what a delivery waits for", func() bool {
			n, ok := s.notification(newest)
			return ok && n.Deliveries[0].State == notifier.StatePending && n.Deliveries[0].Reason == why
		})
	}
}

func (w *outageWorld) awaitClosed() {
	w.t.Helper()
	for i, s := range w.nodes {
		// A node that had nothing to probe with stays open until it has.
		at := 1_000_000 + i
		testkit.Eventually(w.t, "the breaker is closed", func() bool {
			if !s.shut() {
				return true
			}
			if id, err := s.send(message{Key: fmt.Sprint("probe-", at), Type: "send", Recipient: "u_probe", To: to(w.sim, "apns", at), Data: map[string]string{"text": "hello"}}); err == nil {
				w.ids["send"] = append(w.ids["send"], id)
			}
			at += outageNodes
			return false
		})
	}
	w.drain()
}

// drain waits until the backlog has gone, as fast as it may. On a machine that is
// too busy for an outcome to be written, a lease has to lapse first.
func (w *outageWorld) drain() {
	w.t.Helper()
	l, err := postgres.Open(w.t.Context(), w.database)
	if err != nil {
		w.t.Fatal(err)
	}
	defer l.Close()
	takes := w.lease + w.patience + time.Second*time.Duration(2*w.orders/w.perSecond)
	if !testkit.Within(takes, func() bool {
		lanes, err := l.Lanes(w.t.Context())
		return err == nil && len(lanes) == 0
	}) {
		w.t.Logf("not everything has ended %v after the outage", takes)
	}
	w.atRest()
}

// shut reports whether a node says that the account makes no calls.
func (s *server) shut() bool {
	parts, ready := s.degraded()
	return ready && slices.Contains(parts, "account:apns.shop")
}
