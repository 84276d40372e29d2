package crash

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// Three nodes deliver a mixed load through random faults and operator actions. Both
// "notifier reconcile" and e2e.CheckLog then verify the guarantees from the providers' logs.
//
// The run fails on a claim_first duplicate that no operator requested, a claim_first loss that is not reported as
// unknown, a send_first loss, a stuck delivery, or a duplicate or loss that the lists of possible ones omit.
func TestProve(t *testing.T) {
	e2e.RequireFullRun(t)
	e2e.ParallelUnlessMeasured(t)
	p := newProof(t, testkit.Binary(t, "faultpoint"))
	faults := p.faultKinds()
	p.run(intFromEnv(t, "NOTIFICATIONS", 400), intFromEnv(t, "FAULTS", len(faults)), faults)
	v := p.verify()
	for _, problem := range slices.Concat(v.broken, v.disagreements, v.mislisted) {
		t.Error(problem)
	}
	if v.exitCode != 0 {
		t.Errorf("reconcile exited with %d: %+v", v.exitCode, v.report.Violations)
	}
	p.checkFailover(v)
	p.CheckLedger()
	t.Logf("\n%s", p.formatResultsMarkdown(v))
}

// intFromEnv returns a size that "make prove" passes in the environment.
func intFromEnv(t *testing.T, name string, fallback int) int {
	text := os.Getenv("NOTIFIER_PROVE_" + name)
	if text == "" {
		return fallback
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("invalid %s %q: must be a positive number", name, text)
	}
	return n
}

const (
	proveNodes = 3
	proveLease = 4 * time.Second
	// proveProbe is short, so that a circuit breaker closes before the next fault.
	proveProbe = time.Second
	// proveWindow is the maximum number of rounds whose notifications are being submitted at once.
	proveWindow = 4
)

// A proof is one run of TestProve: a cluster, its load and the injected faults.
type proof struct {
	*arena
	// primary is the email provider that flaps. arena.sim serves its backup and the other channels.
	primary *simulate.Server
	// emailsBeforeFaults is the length of the primary's log when the random faults began.
	emailsBeforeFaults int

	bin   string
	began time.Time
	// balancer is the URL through which the client, the relay and the operator reach the nodes.
	balancer string
	api      *client.Client
	outbox   *pgxpool.Pool
	// killRelay kills the current relay process and waits for it.
	killRelay func()
	// available holds the nodes that are not suspended.
	available chan *e2e.Server
	// background tracks senders and suspensions.
	background sync.WaitGroup

	notifications int
	requests      atomic.Int64
	// lostResponses is the number of API responses that the balancer has yet to discard.
	lostResponses   atomic.Int64
	faults, actions map[string]int
	// armed holds the names of faults that take effect at the next matching request. The key is closed when that
	// happens.
	armed map[<-chan struct{}]string
}

func newProof(t *testing.T, bin string) *proof {
	p := &proof{bin: bin, began: time.Now(), available: make(chan *e2e.Server, proveNodes),
		faults: map[string]int{}, actions: map[string]int{}, armed: map[<-chan struct{}]string{}}
	config := simulate.Config{Arrived: func(simulate.Entry) { p.requests.Add(1) }}
	sim := e2e.StartProvidersWith(t, config)
	p.primary = e2e.StartProvidersWith(t, config)
	sim.SetFaults(baselineProviderFaults())
	dir := e2e.WriteInstallation(t, sim, 0, provePolicies())
	breaker := fmt.Sprintf("breaker: {probe: %s}", proveProbe)
	for _, account := range []string{"shop: {", "main: {", "out: {"} {
		e2e.ReplaceInConfig(t, dir, account, account+breaker+", ")
	}
	e2e.ProviderPair{Primary: p.primary, Backup: sim}.AddPrimary(t, dir, "email", breaker+", failover: {to: backup}")
	p.arena = startArena(t, bin, dir, proveNodes, sim, false)
	for _, s := range p.Nodes {
		p.available <- s
	}
	p.startBalancer()
	p.openOutbox()
	p.startRelay()
	t.Cleanup(func() {
		p.killRelay()
		p.background.Wait()
	})
	return p
}

// startBalancer forwards each request to a random running node, which may be suspended.
func (p *proof) startBalancer() {
	transport := &http.Transport{ResponseHeaderTimeout: 15 * time.Second}
	balancer := httptest.NewServer(&httputil.ReverseProxy{
		Transport: transport,
		Rewrite: func(r *httputil.ProxyRequest) {
			for _, i := range rand.Perm(proveNodes) {
				if host, ok := strings.CutPrefix(p.Nodes[i].URL(), "http://"); ok {
					r.Out.URL.Scheme, r.Out.URL.Host = "http", host
				}
			}
		},
		ModifyResponse: func(r *http.Response) error {
			if n := p.lostResponses.Load(); n > 0 && r.Request.Method == http.MethodPost && p.lostResponses.CompareAndSwap(n, n-1) {
				return e2e.ErrNoResponse
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	})
	p.t.Cleanup(transport.CloseIdleConnections)
	p.t.Cleanup(balancer.Close)
	p.balancer = balancer.URL
	var err error
	if p.api, err = client.New(client.Config{URL: p.balancer}); err != nil {
		p.t.Fatal(err)
	}
}

// run divides the load into one round per fault, and returns when every delivery has finished.
func (p *proof) run(notifications, rounds int, kinds []proveFault) {
	p.notifications = notifications
	p.failOverAndBack()
	notifications = p.notifications
	stopFlapping := p.flapPrimary()
	defer stopFlapping()
	stopOperator := p.startOperator()
	defer stopOperator()
	window := make(chan struct{}, proveWindow)
	for round := range rounds {
		from, to := round*notifications/rounds, (round+1)*notifications/rounds
		window <- struct{}{}
		interval := time.After(e2e.ByScale(100*time.Millisecond, 1500*time.Millisecond))
		before := p.requests.Load()
		p.background.Go(func() {
			defer func() { <-window }()
			p.send(from, to)
		})
		// Try to inject the fault while provider requests are in flight. An earlier fault may have stopped all
		// sending.
		target := before + 1 + rand.N(int64(to-from)/3+1)
		testkit.Within(proveLease, func() bool { return p.requests.Load() >= target })
		if round%len(kinds) == 0 {
			rand.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
			p.logProgress(fmt.Sprintf("%d of %d faults", round, rounds))
		}
		kind := kinds[round%len(kinds)]
		kind.inject()
		p.faults[kind.name]++
		<-interval
	}
	p.logProgress("draining")
	p.background.Wait()
	testkit.Eventually(p.t, "the outbox is empty", func() bool { return p.countOutbox() == 0 })
	p.logProgress("all accepted")
	stopOperator()
	stopFlapping()
	p.sim.SetFaults(baselineProviderFaults()) // an unused fault must not reopen a circuit breaker
	p.drain()
	p.subtractUntriggeredFaults()
	// A graceful shutdown records the late results of nodes that were suspended.
	p.EachNode(func(s *e2e.Server) {
		s.Stop()
		s.Kill() // clears its URL, which removes it from the balancer
	})
	p.Nodes[0].Start()
	p.drain() // such a node can also apply a redrive late
	p.redriveAbandoned()
	p.drain()
	p.logProgress("verifying")
}

func (p *proof) logProgress(stage string) {
	p.t.Logf("%s: %s, %d provider requests, %d in the outbox", time.Since(p.began).Round(time.Second), stage, p.requests.Load(), p.countOutbox())
}

func (p *proof) withTimeout() (context.Context, context.CancelFunc) {
	return context.WithTimeout(p.t.Context(), testkit.Timeout)
}
