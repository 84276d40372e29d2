package crash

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
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

type outageSize struct {
	orders  int // deliveries of each of claim_first and send_first
	few     int // deliveries of each of the types high, bulk and soon
	callers int // concurrent API requests
	lasts   time.Duration
	// round is the length of one measurement of the healthy account, and every is the interval between its
	// messages.
	round, every time.Duration
	probe        time.Duration
	inFlight     int
	perSecond    int
	// sendTimeout applies to the failing provider. Both durations are ample for a busy machine.
	sendTimeout, lease time.Duration
	// drainSlack is the extra time allowed for sending the backlog, beyond what the rate limit requires.
	drainSlack time.Duration
	// expires is the lifetime of the type "soon".
	expires time.Duration
}

// outageNodes is the size of the cluster, and outageAfter the number of failures that opens a circuit
// breaker.
var outageNodes = e2e.ByScale(2, 3)

const outageAfter = 5

// outageParameters returns the test's parameters. By default, an outage lasts until every circuit breaker is open. "make
// outages" compresses a ten-minute outage into one minute by probing ten times as often.
func outageParameters() outageSize {
	if e2e.Measured {
		orders := 50_000
		if n, err := strconv.Atoi(os.Getenv("NOTIFIER_OUTAGE_ORDERS")); err == nil {
			orders = n // a smaller run for a busy machine
		}
		return outageSize{orders: orders, few: 1000, callers: 48, lasts: time.Minute, round: 5 * time.Second, every: 10 * time.Millisecond, probe: time.Second,
			inFlight: 100, perSecond: 1000, sendTimeout: 5 * time.Second, lease: time.Minute, drainSlack: 15 * time.Minute, expires: 30 * time.Second}
	}
	return outageSize{orders: 30, few: 10, callers: 6, probe: 300 * time.Millisecond, inFlight: 6, perSecond: 400, sendTimeout: 4 * time.Second,
		lease: time.Minute, expires: time.Second}
}

// outages lists the ways in which the provider fails.
var outages = [...]struct {
	name string
	// An outage is either a simulator fault, or a network failure that the functions begin and end start and stop.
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

// A backlog builds up on several nodes during a provider outage. In a measured run, each outage gets a new
// cluster, and another cluster without an outage is the baseline.
func TestOutages(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	bin := testkit.Binary(t)
	t.Run("webhook_gateway", func(t *testing.T) { testGatewayOutage(t, bin) })
	w := newOutageWorld(t, bin)
	calm := w
	for _, o := range outages {
		t.Run(strings.ReplaceAll(o.name, " ", "_"), func(t *testing.T) {
			if e2e.Measured {
				w = newOutageWorld(t, bin)
			}
			w.reuseFor(t)
			w.warmUp()
			w.must(func() error {
				if o.fault != nil {
					w.sim.SetFaults([]simulate.Fault{*o.fault})
					return nil
				}
				return o.begin(w.proxy)
			})
			began := time.Now()
			w.sendBacklog()
			w.awaitBreakersOpen(o.why)
			var others bystanders
			if e2e.Measured {
				others = w.measureBystanders(calm)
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
			w.awaitBacklogSent()
			w.awaitBreakersClosed()
			if line := w.checkResults(o.name, began, ended); e2e.Measured {
				saveOutageRow(t, line+others.checkUnaffected(t))
			}
		})
	}
}

// reuseFor prepares the cluster for the subtest of another outage, and excludes earlier notifications from
// its checks.
func (w *outageWorld) reuseFor(t *testing.T) {
	for _, ids := range w.ids {
		for _, id := range ids {
			w.over[id] = true
		}
	}
	w.T, w.ids = t, map[string][]string{}
	for _, s := range w.Nodes {
		s.T = t
	}
}

// outageWorld is a cluster and the notifications sent through it.
type outageWorld struct {
	*e2e.Cluster
	outageSize
	sim   *simulate.Server
	proxy *servertest.Proxy
	// ids holds the notification IDs of the current outage, by type.
	ids map[string][]string
	// over holds the notification IDs of earlier outages.
	over map[string]bool
	n    int
}

func newOutageWorld(t *testing.T, bin string) *outageWorld {
	return newOutageWorldOver(t, bin, e2e.LedgerDatabase(t), servertest.SharedRedis(t).URL(), "")
}

// newOutageWorldOver is like newOutageWorld, but uses the given stores and appends line to every policy.
func newOutageWorldOver(t *testing.T, bin, database, claims, line string) *outageWorld {
	w := &outageWorld{outageSize: outageParameters(), sim: e2e.StartProviders(t), ids: map[string][]string{}, over: map[string]bool{}}
	w.proxy = servertest.NewProxy(t, strings.TrimPrefix(w.sim.APNsURL(), "https://"))
	policy := func(order notifier.Order, channel, more string) string {
		patience := w.sendTimeout
		if channel == "fcm" {
			patience = 10 * time.Second // FCM is healthy, but the machine may be slow
		}
		return fmt.Sprintf("order: %s\ndescription: For a test.\nchannels: [{channel: %s, template: note, send_timeout: %s}]\ndata: {text: {required: true}}\nlease: %s\n"+
			"retry: {initial: 100ms, factor: 2, max: 1s}\n%s", order, channel, patience, max(w.lease, 2*patience), more+line)
	}
	dir := e2e.WriteInstallation(t, w.sim, w.inFlight, map[string]string{
		"claim": policy(notifier.OrderClaimFirst, "apns", "expires_after: 2h\n"),
		"send":  policy(notifier.OrderSendFirst, "apns", "expires_after: 2h\n"),
		"high":  policy(notifier.OrderSendFirst, "apns", "expires_after: 2h\npriority: high\n"),
		"bulk":  policy(notifier.OrderSendFirst, "apns", "expires_after: 2h\npriority: bulk\n"),
		"soon":  policy(notifier.OrderSendFirst, "apns", fmt.Sprintf("expires_after: %s\n", w.expires)),
		"other": policy(notifier.OrderSendFirst, "fcm", "expires_after: 2h\n"),
	})
	w.configureAccounts(t, dir)
	w.Cluster = e2e.NewCluster(t, bin, dir, outageNodes, database, database, claims)
	kept := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: w.callers}, Timeout: testkit.Timeout}
	t.Cleanup(kept.CloseIdleConnections)
	for _, s := range w.Nodes {
		s.Client = kept
	}
	return w
}

// configureAccounts sets the APNs account's limits, routes it through the proxy, and adds a healthy FCM
// account.
func (w *outageWorld) configureAccounts(t *testing.T, dir string) {
	name := filepath.Join(dir, e2e.ConfigName)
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
	w.T.Helper()
	if err := do(); err != nil {
		w.T.Fatal(err)
	}
}

// sendMany submits n messages of a type concurrently. at is the number of the first recipient.
func (w *outageWorld) sendMany(typ string, n, at int) (ids []string) {
	ids = make([]string, n)
	work := make(chan int)
	var all sync.WaitGroup
	for range w.callers {
		all.Go(func() {
			for i := range work {
				id, err := w.Nodes[i%len(w.Nodes)].Send(e2e.Message{Key: fmt.Sprintf("%s-%d", typ, at+i), Type: typ, Recipient: fmt.Sprintf("u_%d", at+i),
					To: e2e.AddressesFor(w.sim, "apns", at+i), Data: map[string]string{"text": "hello"}})
				if err != nil {
					w.T.Error(err)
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
	if w.T.Failed() {
		w.T.FailNow()
	}
	return ids
}

// sendBacklog submits the messages that wait for the outage to end.
func (w *outageWorld) sendBacklog() {
	for _, typ := range []string{"soon", "claim", "bulk", "send", "high"} {
		n := w.few
		if typ == "claim" || typ == "send" {
			n = w.orders
		}
		w.ids[typ] = append(w.ids[typ], w.sendMany(typ, n, w.n)...)
		w.n += n
	}
}

// warmUp makes every node connect to the provider, so that the outage hits open connections.
func (w *outageWorld) warmUp() {
	n := 10 * outageNodes
	w.ids["send"] = w.sendMany("send", n, w.n)
	w.n += n
	w.awaitBacklogSent()
}

// awaitBreakersOpen waits until every node reports the account as degraded and shows why its deliveries wait.
func (w *outageWorld) awaitBreakersOpen(why notifier.Reason) {
	w.T.Helper()
	newest := w.ids["bulk"][len(w.ids["bulk"])-1]
	for _, s := range w.Nodes {
		testkit.Eventually(w.T, "a node says that the account is degraded", func() bool { return isBreakerOpen(s) })
		testkit.Eventually(w.T, "it shows what a delivery waits for", func() bool {
			n, ok := s.GetNotification(newest)
			return ok && n.Deliveries[0].State == notifier.StatePending && n.Deliveries[0].Reason == why
		})
	}
}

func (w *outageWorld) awaitBreakersClosed() {
	w.T.Helper()
	for i, s := range w.Nodes {
		// A breaker stays open until the node has a delivery to probe with.
		at := 1_000_000 + i
		testkit.Eventually(w.T, "the breaker is closed", func() bool {
			if !isBreakerOpen(s) {
				return true
			}
			if id, err := s.Send(e2e.Message{Key: fmt.Sprint("probe-", at), Type: "send", Recipient: "u_probe", To: e2e.AddressesFor(w.sim, "apns", at), Data: map[string]string{"text": "hello"}}); err == nil {
				w.ids["send"] = append(w.ids["send"], id)
			}
			at += outageNodes
			return false
		})
	}
	w.awaitBacklogSent()
}

// awaitBacklogSent waits until the backlog has been sent. It allows for one lease to expire, in case a busy
// machine fails to record an outcome.
func (w *outageWorld) awaitBacklogSent() {
	w.T.Helper()
	l, err := postgres.Open(w.T.Context(), w.Database)
	if err != nil {
		w.T.Fatal(err)
	}
	defer l.Close()
	takes := w.lease + w.drainSlack + time.Second*time.Duration(2*w.orders/w.perSecond)
	if !testkit.Within(takes, func() bool {
		lanes, err := l.Lanes(w.T.Context())
		return err == nil && len(lanes) == 0
	}) {
		w.T.Logf("not everything has ended %v after the outage", takes)
	}
	w.AwaitAllFinished()
}

// isBreakerOpen reports whether the node lists the APNs account as degraded.
func isBreakerOpen(s *e2e.Server) bool {
	parts, ready := s.ReadDegradedComponents()
	return ready && slices.Contains(parts, "account:apns.shop")
}
